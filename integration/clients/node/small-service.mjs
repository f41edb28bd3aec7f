// The Node program of docs/guides/SERVICE.md. Usage: small-service.mjs NODES ADDRESS
// doc: service-js
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'coordd'

async function sendMail (item) {
  console.log('sending', item.value)
  await sleep(1000, null, { signal: item.signal }) // your work
  console.log('sent', item.value)
}

async function plan (term) {
  while (!stopping.signal.aborted) {
    await term.fence('INCR', 'plans')
    await sleep(500, null, { signal: term.signal })
  }
}

const [nodes, address] = process.argv.slice(2)
const { hostname, port } = new URL(`http://${address}`)
const db = await connect(nodes, { password: process.env.COORDD_PASSWORD })
const server = createServer((_, response) => response.end('hello\n')).listen(port, hostname)
await once(server, 'listening')
const queue = db.queue('mail', { timeout: 20_000, stopTimeout: 25_000 })
const election = db.election('planner', { candidate: address })
const stopping = new AbortController()

const signalled = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')])
const member = await db.pool('svc:web').register(address, { weight: 1 })
const tasks = [queue.work(sendMail, { concurrency: 4 }), election.run(plan, { signal: stopping.signal })]
try {
  await Promise.race([signalled, ...tasks]) // until a signal, or a task has failed
  await member.leave()
} catch (error) {
  console.error(error)
  process.exitCode = 1
  await member.fail(error).catch(console.error)
}
stopping.abort()
queue.stop()
await Promise.allSettled([...tasks, once(server.close(), 'close')])
process.exit()
// end
