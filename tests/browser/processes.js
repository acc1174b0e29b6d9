// Starts the browser that CHROMIUM names, and the program that FENCEPOST names.

import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const QUIET = ['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run',
    '--disable-background-networking', '--disable-component-update', '--disable-sync'];

export const launch = () => chromium.launch({ executablePath: process.env.CHROMIUM, args: QUIET, timeout: 120_000 });

/** Starts `fencepost explore`; a later one listens where the first did. */
export async function start(address = '127.0.0.1:0') {
    const child = spawn(process.env.FENCEPOST,
        ['explore', '--address', address, '--traces', 'tests/traces'],
        { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] });
    let said = '';
    for await (const text of child.stdout.setEncoding('utf8')) {
        said += text;
        const url = said.match(/Open (http:\/\/(\S+?)\/)\n/);
        if (url) {
            return { child, url: url[1], address: url[2] };
        }
    }
    throw new Error(`fencepost explore said ${said}`);
}
