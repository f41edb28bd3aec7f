"""URLs. These tests open no connection."""

import traceback

import pytest

from coordd._config import Config


@pytest.mark.parametrize(
    ("url", "seeds", "options"),
    [
        ("redis://a", "a:6379", {}),
        ("redis://a:1,[::1],[::2]:2/3", "a:1 [::1]:6379 [::2]:2", {"db": 3}),
        ("redis://:p,@w@a:1, redis://b:2", "a:1 b:2", {"password": "p,@w"}),
        ("rediss://me:%2F@a/?ssl_check_hostname=false", "a:6379", {"password": "/", "ssl_check_hostname": False}),
        (["redis://a?decode_responses=yes&socket_timeout=1", "b:2"], "a:6379 b:2", {"decode_responses": True}),
    ],
)
def test_urls(url, seeds, options):
    config = Config.parse(url, 1, {})
    assert list(map(str, config.seeds)) == seeds.split()
    assert options.items() <= config.options.items()


@pytest.mark.parametrize(
    "url",
    [
        "http://:secret@a",
        "me:secret,x@a:1",
        "a:1,password=secret",
        "redis://me:secret",
        "redis://:secret@a:99999",
        "redis://:secret@a/x",
        "redis://me:secret/x@a",
        "redis://me:1?secret=x@a",
        "redis://me:1#secret@a",
        "redis://a?password=secret&db=x",
    ],
)
def test_an_error_does_not_show_the_password(url):
    with pytest.raises(ValueError, match=r"URL|redis\[s\]://") as raised:
        Config.parse(url, 1, {})
    assert "secret" not in "".join(traceback.format_exception(raised.value))
