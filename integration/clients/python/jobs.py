"""The RQ job of frameworks.py."""

import rq


def count():
    rq.get_current_job().connection.incr("jobs")
