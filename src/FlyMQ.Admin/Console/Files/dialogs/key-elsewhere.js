import { ApiError, get, path } from '../lib/api.js';
import { hex } from '../lib/bytes.js';
import { may } from '../lib/me.js';

// A search's key and partitions stand in its address, of which proxies take 8 KiB.
const MAX_KEY_BYTES = 1024;
const MAX_PARTITIONS = 500;

/**
 * Looks for a key in the other partitions of a compacted topic. Compaction stays within a partition.
 * @param {{name: string, compacted: boolean, partitions: number}} topic
 * @param {Uint8Array|null} key
 * @param {() => Promise<number>} place Gives the partition that the key would go to.
 * @returns {Promise<string|null>} A warning.
 */
export async function keyElsewhere(topic, key, place) {
  if (!topic.compacted || topic.partitions === 1 || !may(topic, 'Read')) return null;
  if (!key?.length || key.length > MAX_KEY_BYTES) return null;
  const partition = await place();
  const others = Array.from({ length: topic.partitions }, (_, i) => i).filter((i) => i !== partition);
  try {
    const { records } = await get(path`topics/${topic.name}/records`, {
      partition: others.slice(0, MAX_PARTITIONS).join(),
      key_equals: hex(key).replaceAll(' ', ''),
      key_as: 'hex',
      order: 'desc',
      limit: 1,
      max_value_bytes: 1,
    });
    // After a tombstone the key is gone there.
    if (records.length === 0 || records[0].value === null) return null;
    return `The key goes to partition ${partition}, but has a record in partition ${records[0].partition}. Compaction neither replaces nor deletes that one. Choose that partition, or press Produce again.`;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return `The topic's other partitions could not be searched for the key. ${error.message} Press Produce again to write it.`;
  }
}
