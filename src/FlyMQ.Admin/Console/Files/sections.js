import { mayOnCluster, me } from './lib/me.js';

const always = () => true;
const describes = () => mayOnCluster('Describe');
const describesConfigs = () => mayOnCluster('DescribeConfigs');

// A section's first path segment is its name. `detail` is the page of the addresses that have a second one.
const SECTIONS = [
  { name: 'overview', label: 'Overview', symbol: 'chart-line', isOffered: describes },
  { name: 'topics', label: 'Topics', symbol: 'layer-group', isOffered: always, detail: 'topic' },
  { name: 'groups', label: 'Groups', symbol: 'diagram-project', isOffered: always, detail: 'group' },
  { name: 'schemas', label: 'Schemas', symbol: 'file-code', isOffered: always, detail: 'subject' },
  { name: 'mirrors', label: 'Mirrors', symbol: 'clone', isOffered: describes, detail: 'mirror' },
  { name: 'cluster', label: 'Cluster', symbol: 'server', isOffered: describes },
  { name: 'slow-requests', label: 'Slow requests', symbol: 'stopwatch', isOffered: describesConfigs },
  { name: 'audit', label: 'Audit trail', symbol: 'shield-halved', isOffered: () => me.audit && describesConfigs() },
  { name: 'access', label: 'Access', symbol: 'key', isOffered: describes },
];

/** The parts of the console that the user may see. */
export const offeredSections = () => SECTIONS.filter((section) => section.isOffered());
