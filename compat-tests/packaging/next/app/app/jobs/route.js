import { once } from 'node:events';
import { queue } from 'samsa-kafka/queue';

const jobs = queue('jobs', { brokers: process.env.BROKERS });

export async function POST(request) {
  await jobs.add(await request.json());
  const worker = jobs.process((message) => message.json());
  const [, result] = await once(worker, 'completed');
  await worker.close();
  return Response.json(result);
}
