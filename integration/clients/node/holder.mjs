// Takes the steps of integration/internal/late from standard input.
import { createInterface } from 'node:readline'
import { connect, FencedError, LostError } from '../../../client/node/dist/index.js'

const holds = new Map()

async function acquire(db, kind, name, ttl, wait) {
  if (kind === 'term') return db.election(name, { ttl }).campaign({ signal: AbortSignal.timeout(wait) })
  if (kind === 'lease') return db.lease({ ttl })
  if (kind === 'leased') return db.fencedLock(name, { wait, lease: await db.lease({ ttl }) })
  return db.fencedLock(name, { ttl, wait, owner: kind === 'named' ? 'me' : undefined, shared: kind === 'shared' })
}

async function take(address, step, kind, name, ttl, wait) {
  const hold = holds.get(address)
  if (step === 'release') return hold.release().then(() => 'released')
  if (step === 'fence') return hold.fence('SET', `${hold.name}:data`, 1).then(() => 'ok')
  if (step === 'lost') return hold.lost ? 'yes' : 'no'
  holds.set(address, await acquire(await connect(address), kind, name, Number(ttl), Number(wait)))
  return 'held'
}

for await (const line of createInterface({ input: process.stdin })) {
  const words = line.split(' ')
  take(...words)
    .catch((error) => (error instanceof FencedError ? 'fenced' : error instanceof LostError ? 'lost' : 'failed'))
    .then((answer) => console.log(words[0], answer))
}
