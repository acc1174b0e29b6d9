// Opens each URL of stateright's Explorer at 1,280 by 800 pixels, and requires the cause that follows it on the first screen.

import assert from 'node:assert/strict';
import { launch } from './processes.js';

const viewport = { width: 1280, height: 800 };
const browser = await launch();
try {
    for (let index = 2; index < process.argv.length; index += 2) {
        const [url, cause] = process.argv.slice(index);
        const page = await browser.newPage({ viewport });
        page.setDefaultTimeout(120_000);
        await page.goto(url);
        for (const part of ['p:has-text("Cause:")', '.drawing']) {
            const box = await page.locator(`.main-flex-right ${part}`).first().boundingBox();
            assert.ok(box.y < viewport.height / 2 && box.x + box.width <= viewport.width, `${url}: ${part} at ${JSON.stringify(box)}`);
        }
        const shown = await page.locator('.main-flex-right p:has-text("Cause:")').first().innerText();
        assert.ok(shown.toLowerCase().includes(cause.toLowerCase()), `${url}: "${shown}" instead of "${cause}"`);
        await page.close();
    }
} finally {
    await browser.close();
}
