// Retakes docs/explorer.png: the README's defect at its violation. FENCEPOST names the program, and CHROMIUM the browser.

import { fileURLToPath } from 'node:url';
import { launch, start } from './processes.js';

const server = await start();
try {
    const browser = await launch();
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(120_000);
    await page.goto(`${server.url}at/uncommitted-load/tv2/none/atomicity`);
    await page.waitForSelector('main:not(.waiting) #cause');
    await page.screenshot({ path: fileURLToPath(new URL('../../docs/explorer.png', import.meta.url)) });
    await browser.close();
} finally {
    server.child.kill('SIGINT');
}
