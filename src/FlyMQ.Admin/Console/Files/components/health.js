import { h } from '../lib/dom.js';
import { bytes, count, seconds } from '../lib/format.js';
import { facts, meter, muted, status } from './layout.js';
import { notice } from './notice.js';

const HEALTH = { healthy: ['good', 'Healthy'], degraded: ['warn', 'Degraded'], unhealthy: ['bad', 'Unhealthy'] };
const NOT_UP = { fenced: ['warn', 'Fenced'], down: ['bad', 'Down'] };

export const healthBadge = (health) => status(...(HEALTH[health] ?? ['plain', health]));

export const nodeBadge = (node) => (node.state in NOT_UP ? status(...NOT_UP[node.state]) : healthBadge(node.status));

/** The reasons why a cluster is not healthy. */
export const healthNotice = ({ problems }) =>
  problems.length > 0 &&
  notice(
    problems.some((problem) => problem.severe) ? 'bad' : 'warn',
    problems.map(({ node, message }) =>
      h('div', node !== null && !message.startsWith(`Node ${node} `) && h('b', `Node ${node}: `), message),
    ),
  );

export const missingNodesNotice = (nodes) =>
  nodes?.length > 0 && notice('warn', `No answer from node ${nodes.join(' and ')}, so some data may be missing.`);

/** What a node uses, after the pairs of label and value in `first`. */
export const nodeFacts = (node, first = []) =>
  facts([
    ...first,
    ['Connections', count(node.connections)],
    ['Memory', bytes(node.memory_bytes)],
    ['Size of records', bytes(node.disk?.log_bytes)],
    ['Running for', seconds(node.uptime_seconds)],
  ]);

export function diskUse(disk) {
  if (!disk) return [meter(0), muted('The node does not answer')];
  const used = 1 - disk.free_bytes / disk.total_bytes;
  return [
    meter(used, used > 0.95 ? 'bad' : used > 0.85 ? 'warn' : null),
    h(
      'div.row.muted',
      `Disk ${Math.round(used * 100)}% full`,
      h('span.push', `${bytes(disk.free_bytes)} free of ${bytes(disk.total_bytes)}`),
    ),
  ];
}
