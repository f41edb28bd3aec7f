"""The weighted rendezvous hashing of PICK HASH, whose results never change. It follows internal/rendezvous."""

import functools
import math
from collections.abc import Sequence
from typing import Protocol, TypeVar

_MASK_64 = 2**64 - 1
_MASK_32 = 2**32 - 1
_LOG_BITS = 32  # fractional bits
_LOG_TABLE_BITS = 8


class Candidate(Protocol):
    raw_name: bytes
    name_hash: int
    weight: float


C = TypeVar("C", bound=Candidate)


def hash_name(name: bytes) -> int:
    """FNV-1a, finished with splitmix64."""
    value = 14695981039346656037
    for byte in name:
        value = (value ^ byte) * 1099511628211 & _MASK_64
    return _split_mix(value)


def choose(candidates: Sequence[C], subject: bytes) -> C:
    """Returns the one with the lowest score, and of equal ones the first by name."""
    seed = _split_mix(hash_name(subject))
    best, lowest = candidates[0], math.inf
    for candidate in candidates:
        draw = _split_mix(candidate.name_hash ^ seed)
        if (draw ^ _MASK_64) >> (64 - _LOG_BITS) > lowest * candidate.weight:
            continue  # -log2(x) > 1 - x rules out most candidates
        score = _minus_log2(draw) / candidate.weight
        if (score, candidate.raw_name) < (lowest, best.raw_name):
            best, lowest = candidate, score
    return best


def _split_mix(value: int) -> int:
    value = (value + 0x9E3779B97F4A7C15) & _MASK_64
    value = (value ^ value >> 30) * 0xBF58476D1CE4E5B9 & _MASK_64
    value = (value ^ value >> 27) * 0x94D049BB133111EB & _MASK_64
    return value ^ value >> 31


@functools.cache
def _log_table(index: int) -> int:
    """Returns log2(1 + index / 256) in fixed point. Squaring a number doubles its logarithm, which gives a digit."""
    if index == 1 << _LOG_TABLE_BITS:
        return 1 << _LOG_BITS
    point = 62
    value = (1 << point) + (index << (point - _LOG_TABLE_BITS))
    log = 0
    for _ in range(_LOG_BITS):
        value = value * value >> point
        digit = value >> (point + 1)
        log = log << 1 | digit
        value >>= digit
    return log


def _minus_log2(draw: int) -> int:
    """Returns -log2(draw / 2**64) in fixed point, by linear interpolation."""
    draw |= 1
    shift = 65 - draw.bit_length()  # drops the leading 1
    fraction = draw << shift & _MASK_64
    index = fraction >> (64 - _LOG_TABLE_BITS)
    between = fraction >> (32 - _LOG_TABLE_BITS) & _MASK_32
    below, above = _log_table(index), _log_table(index + 1)
    return (shift << _LOG_BITS) - below - ((above - below) * between >> 32)
