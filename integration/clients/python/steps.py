"""Reads the steps of integration/internal/late from standard input."""

import asyncio
import sys


async def read_steps():
    """Yields the words of each line.

    All lines that have arrived come in one turn of the event loop. With a thread's round trip for each, a step would
    wait for those of all other cases, which takes seconds while the loop is busy.
    """
    reader = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    async for line in reader:
        yield line.decode().split()
