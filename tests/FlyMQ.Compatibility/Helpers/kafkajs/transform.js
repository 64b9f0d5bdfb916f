// Consume, transform, produce: see Transformation on the C# side. Resolves to the number of aborted records.
'use strict';

module.exports = async function transform(kafka, { input, output, group, count, size, abortEvery }) {
  const producer = kafka.producer({ transactionalId: group, idempotent: true, maxInFlightRequests: 1 });
  const consumer = kafka.consumer({ groupId: group, maxWaitTimeInMs: 100 });
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({ topics: [input], fromBeginning: true });
  let [done, aborted, transactions] = [0, 0, 0];

  async function copy(partition, messages) {
    const transaction = await producer.transaction();
    await transaction.send({
      topic: output,
      messages: messages.map(({ key, value }) => ({ partition, key, value: value.toString().toUpperCase() })),
    });
    const offset = String(Number(messages.at(-1).offset) + 1);
    await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic: input, partitions: [{ partition, offset }] }] });
    if (++transactions % abortEvery === 0) {
      await transaction.abort();
      aborted += messages.length;
      return copy(partition, messages);
    }
    await transaction.commit();
    done += messages.length;
  }

  await new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, (event) => reject(event.payload.error));
    consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch }) => {
        for (let at = 0; at < batch.messages.length; at += size) {
          await copy(batch.partition, batch.messages.slice(at, at + size)).catch(reject);
        }
        if (done >= count) resolve();
      },
    }).catch(reject);
  });
  await consumer.disconnect();
  await producer.disconnect();
  return aborted;
};
