"""Runs the commands and pipelines of a redis-py client through a Sender, and parses the replies as it would."""

from typing import Any

import redis
from redis.client import EMPTY_RESPONSE, NEVER_DECODE

from ._protocol import Args, check_complete, typed
from ._request import Request
from ._sender import Sender

Command = tuple[Args, dict[str, Any]]


def parse(sender: Sender, client: Any, command: Command, reply: Any) -> Any:
    """Returns what redis-py makes of a reply, or the error that it is."""
    args, options = command
    if isinstance(reply, redis.ResponseError):
        return options.get(EMPTY_RESPONSE, typed(reply))
    if isinstance(reply, Exception):
        return reply
    if NEVER_DECODE not in options:
        reply = sender.decode(reply)
    if not (callback := client.response_callbacks.get(args[0])):
        return reply
    options = {name: value for name, value in options.items() if name not in (EMPTY_RESPONSE, NEVER_DECODE, "keys")}
    return callback(reply, **options)


async def execute(sender: Sender, client: Any, args: Args, options: dict[str, Any]) -> Any:
    request = sender.request(args)
    await sender.send([request])
    result = parse(sender, client, (args, options), request.reply)
    if isinstance(result, Exception):
        raise result
    return result


async def send_pipeline(sender: Sender, pipeline: Any, transaction: bool) -> list[Any]:
    """Returns the undecoded reply or error of each command. Raises if a transaction fails as a whole."""
    stack: list[Command] = pipeline.command_stack
    if not stack:
        return []
    for script in pipeline.scripts:
        if await sender.call("SCRIPT", "EXISTS", script.sha) != [1]:
            await sender.call("SCRIPT", "LOAD", script.script)
    if not transaction:
        requests = [sender.request(args) for args, _ in stack]
        await sender.send(requests)
        return [request.reply for request in requests]
    # A command with EMPTY_RESPONSE, such as MGET without keys, would abort the transaction.
    queued = [sender.request(args).args for args, options in stack if EMPTY_RESPONSE not in options]
    replies = iter(await sender.result(Request.transaction(queued)))
    return [redis.ResponseError() if EMPTY_RESPONSE in options else next(replies) for _, options in stack]


def parse_pipeline(sender: Sender, pipeline: Any, replies: list[Any], raise_on_error: bool) -> list[Any]:
    stack: list[Command] = pipeline.command_stack
    results = [parse(sender, pipeline, command, reply) for command, reply in zip(stack, replies, strict=True)]
    errors = [(number, result) for number, result in enumerate(results, 1) if isinstance(result, Exception)]
    if raise_on_error and errors:
        number, error = errors[0]
        if isinstance(error, redis.ConnectionError):
            check_complete(results)
        pipeline.annotate_exception(error, number, stack[number - 1][0])
        raise error
    return results
