"""The Django application of frameworks.py."""

import os

from django.conf import settings
from django.core.cache import cache
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpResponse
from django.urls import path

import coordd

URL = os.environ["WEBAPP_URL"]
settings.configure(
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    DEBUG_PROPAGATE_EXCEPTIONS=True,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    CACHES={
        "default": {
            "BACKEND": "django.core.cache.backends.redis.RedisCache",
            "LOCATION": [URL + "/1"],
            "OPTIONS": {"pool_class": "coordd.ConnectionPool"},
        }
    },
)
db = coordd.connect(URL)


def visit(request):
    connection.cursor().execute("select 1")
    cache.add("visits", 0)
    with db.fenced_lock("ledger", ttl=60) as lock:
        lock.fence("SET", "total", int(db.get("total") or 0) + 1)
    return HttpResponse(str(cache.incr("visits")))


urlpatterns = [path("", visit)]
application = get_wsgi_application()
