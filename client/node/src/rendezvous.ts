// The weighted rendezvous hashing of PICK HASH, whose results never change. It follows internal/rendezvous.

const LOG_BITS = 32n; // fractional bits
const LOG_TABLE_BITS = 8n;

export interface Candidate {
  readonly rawName: Buffer;
  readonly nameHash: bigint;
  readonly weight: number;
}

const uint64 = (value: bigint) => BigInt.asUintN(64, value);

function splitMix(value: bigint): bigint {
  value = uint64(value + 0x9e3779b97f4a7c15n);
  value = uint64((value ^ (value >> 30n)) * 0xbf58476d1ce4e5b9n);
  value = uint64((value ^ (value >> 27n)) * 0x94d049bb133111ebn);
  return value ^ (value >> 31n);
}

/** FNV-1a, finished with splitmix64. */
export function hashName(name: Buffer): bigint {
  let value = 14695981039346656037n;
  for (const byte of name) value = uint64((value ^ BigInt(byte)) * 1099511628211n);
  return splitMix(value);
}

/** Returns the one with the lowest score, and of equal ones the first by name. */
export function choose<C extends Candidate>(candidates: C[], subject: Buffer): C {
  const seed = splitMix(hashName(subject));
  let best = candidates[0];
  let lowest = Infinity;
  for (const candidate of candidates) {
    const draw = splitMix(candidate.nameHash ^ seed);
    // -log2(x) > 1 - x rules out most candidates.
    if (Number(uint64(~draw) >> (64n - LOG_BITS)) > lowest * candidate.weight) continue;
    const score = Number(minusLog2(draw)) / candidate.weight;
    if (score < lowest || (score === lowest && candidate.rawName.compare(best.rawName) < 0)) {
      best = candidate;
      lowest = score;
    }
  }
  return best;
}

/** Returns log2(1 + index / 256) in fixed point. Squaring a number doubles its logarithm, which gives a digit. */
function computeLog(index: bigint): bigint {
  if (index === 1n << LOG_TABLE_BITS) return 1n << LOG_BITS;
  const point = 62n;
  let value = (1n << point) + (index << (point - LOG_TABLE_BITS));
  let log = 0n;
  for (let bit = 0n; bit < LOG_BITS; bit++) {
    value = (value * value) >> point;
    const digit = value >> (point + 1n);
    log = (log << 1n) | digit;
    value >>= digit;
  }
  return log;
}

const logTable: bigint[] = []; // filled on demand
const logAt = (index: bigint) => (logTable[Number(index)] ??= computeLog(index));

/** Returns -log2(draw / 2 ** 64) in fixed point, by linear interpolation. */
function minusLog2(draw: bigint): bigint {
  draw |= 1n;
  const shift = BigInt(65 - draw.toString(2).length); // drops the leading 1
  const fraction = uint64(draw << shift);
  const index = fraction >> (64n - LOG_TABLE_BITS);
  const between = uint64(fraction << LOG_TABLE_BITS) >> 32n;
  const below = logAt(index);
  return (shift << LOG_BITS) - below - (((logAt(index + 1n) - below) * between) >> 32n);
}
