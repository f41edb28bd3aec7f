// The BullMQ program of "make bench-libraries". Usage: node bullmq_jobs.mjs --version | ADDRESS
//
// For each number on standard input, it adds that many jobs one by one, and then processes them. It prints
// the seconds that both took.
import { createRequire } from 'node:module'
import readline from 'node:readline'

const require = createRequire(new URL('../../integration/clients/node/', import.meta.url))
const { Queue, Worker } = require('bullmq')

const CONCURRENCY = 10

async function measure (queue, connection, jobs) {
  const worker = new Worker(queue.name, async () => {}, { connection, concurrency: CONCURRENCY, autorun: false })
  await worker.waitUntilReady()
  const began = performance.now()
  for (let user = 0; user < jobs; user++) {
    await queue.add('welcome', { user })
  }
  await new Promise((resolve, reject) => {
    let completed = 0
    worker.on('completed', () => {
      if (++completed === jobs) resolve()
    })
    worker.on('failed', (job, error) => reject(error))
    worker.on('error', reject)
    worker.run().catch(reject)
  })
  const seconds = (performance.now() - began) / 1000
  await worker.close()
  return seconds
}

async function serve (address) {
  const [host, port] = address.split(':')
  const connection = { host, port: Number(port), maxRetriesPerRequest: null }
  const queue = new Queue('mail', { connection, defaultJobOptions: { removeOnComplete: true } })
  for await (const line of readline.createInterface({ input: process.stdin })) {
    console.log(await measure(queue, connection, Number(line)))
  }
  await queue.close()
}

if (process.argv[2] === '--version') {
  console.log(require('bullmq/package.json').version)
} else {
  await serve(process.argv[2])
}
