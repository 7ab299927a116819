// Writes through Sentinel. Argument: ioredis or node-redis.
import { createInterface } from 'node:readline';

const sentinels = process.env.SENTINELS.split(',').map((addr) => {
  const [host, port] = addr.split(':');
  return { host, port: Number(port) };
});

async function ioredis() {
  const { Redis } = await import('ioredis');
  return new Redis({
    name: 'mymaster',
    sentinels,
    sentinelPassword: 'sentinel-secret',
    sentinelCommandTimeout: 500,
    socketTimeout: 1000, // not failoverDetector, which closes the client permanently if +switch-master arrives while it reconnects
  }).on('error', console.error);
}

async function nodeRedis() {
  const { createSentinel } = await import('redis');
  return createSentinel({
    name: 'mymaster',
    sentinelRootNodes: sentinels,
    sentinelClientOptions: { password: 'sentinel-secret', pingInterval: 500, socket: { socketTimeout: 1000 } },
  }).on('error', console.error).connect();
}

const client = await (process.argv[2] === 'ioredis' ? ioredis() : nodeRedis());
for await (const key of createInterface({ input: process.stdin })) {
  try {
    await client.set(key, '1');
    console.log('OK');
  } catch (error) {
    console.log(JSON.stringify(String(error)));
  }
}
process.exit();
