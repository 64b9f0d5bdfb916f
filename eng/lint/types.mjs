// Checks the JSDoc types of the console's files with tsc --checkJs --strict: node types.mjs FILE…
// tsc also reports the older files that they import. Those findings are left out.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const older = new Set(readFileSync(join(import.meta.dirname, 'older-files.txt'), 'utf8').split('\n'));
const options = '--allowJs --checkJs --strict --noEmit --pretty false --target esnext --module preserve'.split(' ');
const tsc = spawnSync(join(import.meta.dirname, 'node_modules/.bin/tsc'), [...options, ...process.argv.slice(2)], {
  encoding: 'utf8',
  maxBuffer: Infinity,
  stdio: ['ignore', 'pipe', 'inherit'],
});
if (tsc.error) throw tsc.error;

// A finding begins with "FILE(LINE,COLUMN): ", and its further lines are indented.
const findings = tsc.stdout.split(/^(?=\S)/m).filter(Boolean);
const faults = findings.filter((finding) => !older.has(/^(.+?)\(\d+,\d+\): /.exec(finding)?.[1]));
const crashed = tsc.status !== 0 && (findings.length === 0 || tsc.signal !== null);
process.stderr.write(faults.join(''));
process.exitCode = faults.length > 0 || crashed ? 1 : 0;
