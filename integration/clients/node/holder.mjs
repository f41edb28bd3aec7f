// Takes the steps of integration/internal/late from standard input.
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, FencedError, LostError } from '../../../client/node/dist/index.js'

const clients = new Map()
const holds = new Map()
const leases = [] // one that is garbage-collected would be reported
const attempts = new Map()

function membership(member) {
  return {
    release: () => member.leave(),
    get lost() {
      return member.error instanceof LostError
    },
  }
}

function reserve(queue) {
  return new Promise((resolve, reject) => {
    queue.work((item) => new Promise(() => resolve(item))).catch(reject)
  })
}

async function acquire(db, kind, name, ttl, wait, signal) {
  if (kind === 'term') return db.election(name, { ttl }).campaign({ signal })
  if (kind === 'lease' || kind === 'leased') {
    const lease = await db.lease({ ttl })
    leases.push(lease)
    if (kind === 'leased') return db.fencedLock(name, { wait, signal, lease })
    await lease.do('SET', name, lease.id)
    return lease
  }
  if (kind === 'member') return membership(await db.pool(name).register('me', { ttl }))
  if (kind === 'tenant') return membership(await db.pool(name).register('me', { lease: await db.lease({ ttl }) }))
  if (kind === 'item') return reserve(db.queue(name, { ttl }))
  return db.fencedLock(name, { ttl, wait, signal, owner: kind === 'named' ? 'me' : undefined, shared: kind === 'shared' })
}

async function lead(term) {
  for (;; await sleep(100)) await term.fence('SET', `${term.name}:data`, 1)
}

async function startLoops(address, name) {
  const states = { running: new Set(), reported: new Set(), served: new Set() }
  const onError = ({ message }) => {
    for (const loop of states.running) if (message.includes(`${name}:${loop}`)) states.reported.add(loop)
  }
  const db = await connect(address, { onError, timeout: 10_000 })
  const view = await db.pool(`${name}:view`).view()
  const queue = db.queue(`${name}:worker`)
  const watch = async () => {
    for await (const { events } of db.watchKey(`${name}:watch`)) if (events.length > 0) return
  }
  const loops = {
    election: db.election(`${name}:election`).campaign().then((term) => leases.push(term)),
    view: view.waitFor((members) => members.size > 0),
    watch: watch(),
    worker: queue.work(() => queue.stop()),
  }
  for (const [loop, work] of Object.entries(loops)) {
    states.running.add(loop)
    work.then(() => states.served.add(loop), () => states.running.delete(loop))
  }
  clients.set(address, db)
  holds.set(address, states)
  return 'started'
}

async function take(address, step, kind, name, ttl, wait) {
  const hold = holds.get(address)
  if (step === 'release') return hold.release().then(() => 'released')
  if (step === 'fence') return hold.fence('SET', `${hold.name}:data`, 1).then(() => 'ok')
  if (step === 'lost') return hold.lost ? 'yes' : 'no'
  if (step === 'loops') return startLoops(address, kind)
  if (['running', 'reported', 'served'].includes(step)) return [...hold[step]].sort().join(' ') || 'none'
  const attempt = new AbortController()
  attempts.set(address, attempt)
  const db = clients.get(address) ?? await connect(address, { onError: () => {} })
  clients.set(address, db)
  if (step === 'connect') return 'connected'
  if (step === 'crowd') return Promise.all(Array.from({ length: Number(name) }, () => db.withLock(kind, () => {}))).then(() => 'done')
  if (step === 'stand') {
    Promise.allSettled(Array.from({ length: Number(name) }, (_, i) => db.election(`{${kind}}${i + 1}`).campaign()))
    return 'started'
  }
  if (step === 'lead') {
    db.options.timeout = 3000
    db.election(kind, { ttl: 2000 }).run(lead).catch(console.error)
    return 'started'
  }
  holds.set(address, await acquire(db, kind, name, Number(ttl), Number(wait), attempt.signal))
  return 'held'
}

for await (const line of createInterface({ input: process.stdin })) {
  const words = line.split(' ')
  if (words[1] === 'cancel') {
    attempts.get(words[0]).abort()
    continue
  }
  if (words[1] === 'close') {
    clients.get(words[0])?.disconnect()
    continue
  }
  take(...words)
    .catch((error) => (error instanceof FencedError ? 'fenced' : error instanceof LostError ? 'lost' : 'failed'))
    .then((answer) => console.log(words[0], answer))
}
