// The package coordd with --redirect yes, when the leader that it was sent to freezes.
import { connect } from '../../../client/node/dist/index.js'
import { addrs, assert, eventually, freezeLeader, killLeader, main } from './rig.mjs'

async function leavesFrozenLeader () {
  const db = await connect(addrs[0])
  const subscriber = await connect(addrs.at(-1))
  let heard = false
  await subscriber.on('message', () => { heard = true }).subscribe('news')
  assert.deepEqual(await db.multi().incr('n').exec(), [[null, 1]])
  const lock = await db.fencedLock('lock', { ttl: 60_000 })
  const waiter = db.fencedLock('lock')
  await eventually('the waiter', async () => {
    const info = await db.call('LOCKINFO', 'lock')
    return info[info.indexOf('waiting') + 1] === 1
  })
  await freezeLeader()
  const frozen = performance.now()
  assert.equal(await db.incr('n'), 2)
  await lock.release()
  await (await waiter).release()
  assert.ok(performance.now() - frozen < 15_000, 'it waited for the reply timeout')
  await eventually('a message', () => db.publish('news', 'hello').then(() => heard))
  await killLeader()
}

await main(leavesFrozenLeader)
