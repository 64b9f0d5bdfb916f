import { get, path } from '../../lib/api.js';
import { download } from '../../lib/download.js';
import { SEARCHES } from './record-filters.js';

const PAGE_SIZE = 100;
const PREVIEW_BYTES = 2048;

/** The most that the browser keeps for an export. */
const EXPORT_CHARS = 100_000_000;

/** A search goes on by itself for this many requests, each of at most 2 seconds. */
const REQUESTS_IN_A_ROW = 5;

/**
 * An export has the bytes alone, so that it can be produced again.
 * @type {(name: string, value: unknown) => unknown}
 */
const withoutDecoded = (name, value) => (/_(json|schema_id|message|error)$/.test(name) ? undefined : value);

/** The records of a topic that match what the page's address asks for, as far as they have been read. */
export class RecordSearch {
  records = [];
  scanned = 0;
  remaining = 0;
  isAtEnd = false;
  /** How the broker has read a time or an age. */
  understood;
  /** The partitions without a leader, which the list lacks. */
  offline = [];
  #address;
  #query;
  #next;
  #follow;

  /** @param {Object<string, string|string[]>} query The parameters of the page's address. */
  constructor(topic, query) {
    const names = [...SEARCHES, 'partition', 'from', 'until', 'ignore_case', 'isolation', 'key_as', 'value_as'];
    this.#address = path`topics/${topic}/records`;
    this.#query = { ...Object.fromEntries(names.map((name) => [name, query[name]])), decode: true };
    this.isNewestFirst = !query.from;
    this.isFiltered = SEARCHES.some((name) => query[name].length > 0);
    this.canFollow = !query.from && !query.until;
  }

  get hasRead() {
    return this.#next !== undefined;
  }

  /** Reads one more page. `onProgress` is called after each request. */
  async readMore(signal, onProgress) {
    const wanted = this.records.length + PAGE_SIZE;
    for (let i = 0; i < REQUESTS_IN_A_ROW && this.records.length < wanted; i++) {
      const order = this.isNewestFirst ? 'desc' : 'asc';
      const page = await this.#read({ order, cursor: this.#next, limit: wanted - this.records.length }, signal);
      this.records.push(...page.records);
      this.scanned += page.scanned_records;
      this.#follow ??= page.follow;
      this.understood ??= page.understood;
      this.offline = page.offline_partitions ?? [];
      this.remaining = page.remaining - this.offline.length;
      [this.#next, this.isAtEnd] = [page.next, this.remaining === 0];
      onProgress?.();
      if (this.isAtEnd) break;
    }
  }

  /**
   * Puts the records that have arrived since the last call in front.
   * @returns {Promise<boolean>} False if the search should start anew, because it has fallen behind or grown too long,
   *   or a partition has gone or come back.
   */
  async readNew(signal) {
    // Without a wait, the broker would wait for offline partitions.
    const query = { order: 'asc', cursor: this.#follow, limit: PAGE_SIZE, wait_ms: 1 };
    const page = await this.#read(query, signal);
    if (String(page.offline_partitions ?? []) !== String(this.offline)) return false;
    this.#follow = page.next;
    this.records.unshift(...page.records.reverse());
    this.scanned += page.scanned_records;
    return page.records.length < PAGE_SIZE && (page.records.length === 0 || this.records.length <= 5 * PAGE_SIZE);
  }

  /** The record with its whole value, where the list has only the beginning. */
  async whole(record, signal) {
    if (!record.truncated) return record;
    const { isolation, decode, key_as, value_as } = this.#query;
    const query = { partition: record.partition, from: record.offset, limit: 1, isolation, decode, key_as, value_as };
    const [found] = (await get(this.#address, query, signal)).records;
    if (found?.offset !== record.offset) throw new Error('The record has been deleted meanwhile.');
    return found;
  }

  /** Saves all matching records as JSON Lines, the oldest first. Gives their number, and the partitions that it lacks. */
  async exportAll(name, signal) {
    const parts = [];
    let [page, records, chars] = [null, 0, 0];
    do {
      const until = this.#query.until || 'latest';
      const query = { ...this.#query, decode: this.isFiltered, until, limit: 10_000, cursor: page?.next };
      page = await get(this.#address, query, signal);
      parts.push(page.records.map((record) => `${JSON.stringify(record, withoutDecoded)}\n`).join(''));
      records += page.records.length;
      chars += parts.at(-1).length;
      if (chars > EXPORT_CHARS)
        throw new Error('An export may have 100 MB. Narrow the search, or use flymq-cli consume.');
    } while (page.remaining > (page.offline_partitions?.length ?? 0));
    download(name, new Blob(parts, { type: 'application/jsonl' }));
    return { records, offline: page.offline_partitions ?? [] };
  }

  #read(query, signal) {
    return get(this.#address, { ...this.#query, max_value_bytes: PREVIEW_BYTES, ...query }, signal);
  }
}
