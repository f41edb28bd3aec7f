// Takes the steps of integration/internal/late/jobs.go from standard input.
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, PermanentError, PostponeError, RetryAfterError } from '../../../client/node/dist/index.js'

const forever = () => new Promise(() => {})

// The default log of all clients.
const warnings = []
process.removeAllListeners('warning').on('warning', ({ message, detail = '' }) => warnings.push(`${message}\n${detail}`))

const yesIf = (condition) => (condition ? 'yes' : 'no')

class Worker {
  failures = 0

  constructor(address, names, concurrency, options) {
    Object.assign(this, { address, names, concurrency })
    const number = (name) => (name in options ? Number(options[name]) : undefined)
    this.options = {
      maxTries: number('tries'),
      retryDelay: number('delay'),
      maxRetryDelay: number('max-delay'),
      timeout: number('timeout'),
      stopTimeout: number('stop-timeout'),
      ttl: number('ttl'),
      retryFirst: 'first' in options,
      worker: options.worker,
      onFailure: () => ++this.failures && options.hook === 'hang' && forever(),
    }
  }

  async start() {
    const db = await connect(this.address)
    const load = (this.load = { now: 0, most: 0 })
    this.queues = this.names.map((name) => db.queue(name, this.options))
    this.db = db
    this.work = (queue) => queue.work(async (item) => {
      load.most = Math.max(load.most, ++load.now)
      await this.handle(db, queue.name, item).finally(() => load.now--)
    }, { concurrency: this.concurrency })
    this.working = Promise.allSettled(this.queues.map(this.work))
  }

  async handle(db, name, item) {
    const [word, ms] = item.value.split(':')
    await db.rpush(`${name}:log`, `${item.value}/${item.tries}`)
    if (word === 'named') await db.sadd(`${name}:names`, `${item.id}@${item.enqueued.getTime()}`)
    if (word === 'locked') return db.withLock(`${name}:lock`, { signal: item.signal }, () => db.incr(`${name}:writes`))
    if (word === 'after') throw new RetryAfterError(Number(ms))
    if (word === 'later') {
      if (await db.exists(`${name}:up`)) return
      throw new PostponeError(Number(ms))
    }
    await sleep(Number(ms))
    while (word === 'slow' && !await db.exists(`${name}:up`).catch(forever)) await sleep(100)
    if (word === 'good' || word === 'slow' || (['needs', 'named'].includes(word) && await db.exists(`${name}:up`))) return
    if (word === 'quit') return sleep(600_000, null, { signal: item.signal }).catch(() => {})
    if (word === 'final') throw new PermanentError('boom')
    if (word === 'wrapped') throw new Error('outer', { cause: new PermanentError('boom') })
    if (word === 'grouped') throw new AggregateError([new Error('ordinary'), new PermanentError('boom')])
    if (word === 'crash') {
      db.disconnect()
      await this.start()
    }
    if (word === 'crash' || word === 'hang') await forever()
    throw word === 'panic' ? 'boom' : new Error('failed', { cause: new AggregateError([new Error('boom', { cause: item })]) })
  }

  /** The entries of the log that name one of its queues. */
  get log() {
    const [queue] = this.names[0].split(':')
    return warnings.filter((text) => text.includes(`"${queue}"`) || text.includes(`"${queue}:`)).join('\n')
  }

  async take(step, ...args) {
    const [name, item] = args
    if (step === 'enqueue') return this.db.queue(name).push(item).then(() => 'pushed', String)
    if (step === 'unique') {
      const options = { id: args[2], window: Number(args[3]) }
      return this.db.queue(name).pushUnique(item, options).then((added) => (added ? 'added' : 'duplicate'), String)
    }
    if (step === 'limit') {
      const [rate, per, concurrency] = args.slice(1).map((text) => Number(text) || undefined)
      return this.db.queue(name).setLimits({ rate, per, concurrency }).then(() => 'limited', String)
    }
    if (step === 'logs') return yesIf(this.log.toLowerCase().includes(args.join(' ')))
    if (step === 'stack') return yesIf(this.log.includes('at Worker.handle '))
    if (step === 'also') {
      void Promise.allSettled([this.work(this.db.queue(name, this.options))]) // it fails when the client closes
      return 'started'
    }
    if (step === 'failures') return this.failures
    if (step === 'most') return this.load.most
    if (step === 'logged') {
      const text = this.log
      return yesIf(/job "\w+", ticket \d+, try 2\): failed: boom/.test(text) && !text.includes('fail:0'))
    }
    for (const queue of this.queues) queue.stop()
    return (await this.working).every(({ status }) => status === 'fulfilled') ? 'stopped' : 'failed'
  }
}

const workers = new Map()

async function take(address, step, ...args) {
  if (step !== 'work') return workers.get(address).take(step, ...args)
  const [names, concurrency, ...options] = args
  const worker = new Worker(address, names.split('+'), Number(concurrency), Object.fromEntries(options.map((o) => o.split('='))))
  workers.set(address, worker)
  await worker.start()
  return 'started'
}

for await (const line of createInterface({ input: process.stdin })) {
  const words = line.split(' ')
  if (words[1] === 'close') workers.get(words[0])?.db.disconnect()
  else take(...words).then((answer) => console.log(words[0], String(answer)))
}
