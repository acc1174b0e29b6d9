// An Explorer, and a new page of a headless Chromium for each test of the importing file. FENCEPOST names the program, CHROMIUM the
// browser and, where pictures are wanted, SCREENSHOTS a folder for them.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import path from 'node:path';
import { after, afterEach, before, beforeEach } from 'node:test';
import { launch, start } from './processes.js';

let browser;
export let server;
export let page;
let wrong;
/** Whether the test may leave for another port of the same host. */
let anyPort;

async function stop() {
    server.child.kill('SIGINT');
    const [code] = await once(server.child, 'exit');
    assert.equal(code, 0, 'an interrupt is the way to end it');
}

/** Starts another process at the same address. */
export async function restart() {
    await stop();
    server = await start(server.address);
}

/** Lets the test leave for another port of the same host. */
export function allowAnyPort() {
    anyPort = true;
}

/** Accepts the errors so far that have this text. */
export function expectErrors(part) {
    wrong = wrong.filter((message) => !message.includes(part));
}

/** Goes to an address and waits for the steps. */
export async function open(address) {
    await page.goto(new URL(address, server.url).href);
    await drawn();
}

export async function drawn() {
    await page.waitForSelector('main:not(.waiting) #chart [aria-current]');
}

export async function picture(name) {
    if (process.env.SCREENSHOTS) {
        await page.waitForTimeout(300);
        await page.screenshot({ path: path.join(process.env.SCREENSHOTS, `${name}.png`) });
    }
}

export const text = (selector) => page.locator(selector).innerText();
export const count = (selector) => page.locator(selector).count();
export const step = () => text('#where');
export const texts = (selector) => page.locator(selector).allInnerTexts();
export const isAt = (place) => page.waitForFunction((wanted) => document.getElementById('where').textContent === wanted
    && !document.querySelector('main.waiting'), place);
export const box = (selector) => page.locator(selector).first().boundingBox();
export const style = (selector, property) => page.locator(selector).first().evaluate(
    (element, name) => getComputedStyle(element)[name], property);

/** The matches of a selector are wholly inside their pane, and on the screen. */
export async function areInView(selector, pane) {
    const outside = await page.locator(selector).evaluateAll((parts, paneSelector) => {
        const view = document.querySelector(paneSelector).getBoundingClientRect();
        return parts.length === 0 ? ['nothing matches'] : parts.filter((part) => {
            const own = part.getBoundingClientRect();
            return own.height === 0 || own.top < view.top - 1 || own.bottom > Math.min(view.bottom, innerHeight) + 1
                || own.right > view.right + 1;
        }).map((part) => part.textContent);
    }, pane);
    assert.deepEqual(outside, [], `${selector} in ${page.url()}`);
}

const LAPTOPS = [{ width: 1024, height: 700 }, { width: 1440, height: 900 }, { width: 1280, height: 800 }];

/**
 * At each size, the page does not scroll sideways, and the parts begin on the screen without covering each other. `parts` maps
 * selectors to limits in pixels. Only a part that `scrolls` may have contents that are wider than itself.
 */
export async function fitsLaptops(name, parts) {
    for (const size of LAPTOPS) {
        await page.setViewportSize(size);
        const problems = await page.evaluate((entries) => {
            const found = document.documentElement.scrollWidth > innerWidth ? ['the page scrolls sideways'] : [];
            const boxes = [];
            for (const [selector, { minWidth = 1, minHeight = 1, maxHeight = Infinity, scrolls }] of entries) {
                const part = document.querySelector(selector);
                const box = part.getBoundingClientRect();
                const shownHeight = Math.min(box.bottom, innerHeight) - box.top;
                const covers = (other) => Math.min(box.right, other.right) - Math.max(box.left, other.left) > 1
                    && Math.min(box.bottom, other.bottom) - Math.max(box.top, other.top) > 1;
                const checks = {
                    'is off the screen': box.left < 0 || box.top < 0 || box.right > innerWidth + 1,
                    'is too small': box.width < minWidth || shownHeight < minHeight,
                    'is too high': box.height > maxHeight,
                    'is cut off': !scrolls && part.scrollWidth > part.clientWidth + 1,
                    'covers another part': boxes.some(covers),
                };
                found.push(...Object.keys(checks).filter((key) => checks[key]).map((key) => `${selector} ${key}: ${JSON.stringify(box)}`));
                boxes.push(box);
            }
            return found;
        }, Object.entries(parts));
        await picture(`${name}-${size.width}`);
        assert.deepEqual(problems, [], `${name} at ${size.width}: ${problems}`);
    }
}

export async function modelFitsLaptops(name) {
    await fitsLaptops(name, {
        header: { maxHeight: 150 }, '#chart': { minWidth: 430, minHeight: 280 }, '#state': { minWidth: 570, minHeight: 420 },
    });
}

before(async () => {
    browser = await launch();
    server = await start();
});

after(async () => {
    await browser.close();
    await stop();
});

beforeEach(async () => {
    wrong = [];
    anyPort = false;
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => wrong.push(error.message));
    page.on('console', (message) => {
        // stateright's server has no icon.
        if (message.type() === 'error' && !message.location().url.endsWith('/favicon.ico')) {
            wrong.push(message.text());
        }
    });
    page.on('request', (request) => {
        const url = new URL(request.url());
        const isOurs = anyPort ? url.hostname === new URL(server.url).hostname : url.host === server.address;
        if (url.protocol !== 'data:' && !isOurs) {
            wrong.push(`asks ${url.host}`);
        }
    });
});

afterEach(async () => {
    await page.close();
    assert.deepEqual(wrong, []);
});
