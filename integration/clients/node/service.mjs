// The Node program of TestRegistrationEnds, which says what it does.
//
// Usage: node service.mjs ADDRESS POOL TTL ENDING
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../client/node/dist/index.js'

const [address, pool, seconds, ending] = process.argv.slice(2)
const ttl = seconds * 1000
const db = await connect(address)
const error = new RangeError('the database is gone')
const crash = () => Promise.reject(error)

const endings = {
  leave: (member) => member.leave(),
  block: (member) => member[Symbol.asyncDispose](),
  fail: (member) => member.fail(error.message),
  error: (member) => member.fail(error).then(crash),
  'fail-and-leave': (member) => member.fail(error.message).then(crash).finally(() => member[Symbol.asyncDispose]()),
  outage: (member) => sleep(1000).then(() => endings['fail-and-leave'](member)),
  finally: (member) => crash().finally(() => member.leave()),
  uncaught: crash,
  return: () => {},
  close: () => db.quit(),
  lease: () => {},
  'lease-error': crash,
  'lease-cancel': () => sleep(1, null, { signal: AbortSignal.abort() })
}

async function serve (options) {
  const member = await db.pool(pool).register('a', options)
  console.log('registered')
  await db.duplicate().blpop(`${pool}:end`, 0)
  console.log('ending')
  await endings[ending](member)
}

try {
  await (ending.startsWith('lease') ? db.withLease({ ttl }, (lease) => serve({ lease })) : serve({ ttl }))
} catch (thrown) {
  if (thrown.name !== 'AbortError') throw thrown
}
process.exit(0)
