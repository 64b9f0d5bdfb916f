import { toast } from '../components/notice.js';
import { get, path } from '../lib/api.js';
import { bytesOf, hex } from '../lib/bytes.js';
import { may } from '../lib/me.js';

// A search's key and partitions stand in its address, of which proxies take 8 KiB.
const MAX_KEY_BYTES = 1024;
const MAX_PARTITIONS = 500;

/** @typedef {{ partition: number, offset: number }} Written */

/**
 * Warns if a record's key lives in another partition of a compacted topic. Compaction stays within a partition.
 * @param {string} name The topic's.
 * @param {Written} written
 */
export async function warnOfKeyElsewhere(name, written) {
  try {
    const found = await findElsewhere(name, written);
    // After a tombstone the key is gone there.
    if (!found || found.value === null) return;
    toast(
      `The key also has a record in partition ${found.partition}. Compaction neither replaces nor deletes that one. Choose that partition to write there.`,
      'warn',
    );
  } catch (error) {
    const reason = error instanceof Error ? error.message : '';
    toast(`The topic's other partitions could not be searched for the key. ${reason}`, 'warn');
  }
}

/**
 * @param {string} name
 * @param {Written} written
 */
async function findElsewhere(name, { partition, offset }) {
  const topic = await get(path`topics/${name}`);
  if (!topic.compacted || topic.partitions === 1 || !may(topic, 'Read')) return null;
  /** @param {object} query */
  const first = async (query) =>
    (await get(path`topics/${name}/records`, { ...query, limit: 1, max_value_bytes: 1 })).records[0];

  // Only the stored record has the bytes of a key that a schema has encoded.
  const record = await first({ partition: `${partition}`, from: `${offset}`, isolation: 'read_uncommitted' });
  const key = bytesOf(record?.key ?? '', record?.key_encoding);
  if (key.length === 0 || key.length > MAX_KEY_BYTES) return null;
  const others = Array.from({ length: topic.partitions }, (_, i) => i).filter((i) => i !== partition);
  return first({
    partition: others.slice(0, MAX_PARTITIONS).join(),
    key_equals: hex(key).replaceAll(' ', ''),
    key_as: 'hex',
    order: 'desc',
  });
}
