// The Explorer in a headless Chromium. FENCEPOST names the program, CHROMIUM the browser and, where
// pictures are wanted, SCREENSHOTS a folder for them.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { launch, start } from './processes.js';

let browser;
let server;
let page;
let wrong;
/** Whether the test may leave for another port of the same host. */
let anyPort;

async function stop() {
    server.child.kill('SIGINT');
    const [code] = await once(server.child, 'exit');
    assert.equal(code, 0, 'an interrupt is the way to end it');
}

/** Goes to an address and waits for the steps. */
async function open(address) {
    await page.goto(new URL(address, server.url).href);
    await drawn();
}

async function drawn() {
    await page.waitForSelector('main:not(.waiting) #chart [aria-current]');
}

async function picture(name) {
    if (process.env.SCREENSHOTS) {
        await page.waitForTimeout(300);
        await page.screenshot({ path: path.join(process.env.SCREENSHOTS, `${name}.png`) });
    }
}

const text = (selector) => page.locator(selector).innerText();
const count = (selector) => page.locator(selector).count();
const step = () => text('#where');
const texts = (selector) => page.locator(selector).allInnerTexts();
const isAt = (place) => page.waitForFunction((wanted) => document.getElementById('where').textContent === wanted
    && !document.querySelector('main.waiting'), place);
const box = (selector) => page.locator(selector).first().boundingBox();
const style = (selector, property) => page.locator(selector).first().evaluate(
    (element, name) => getComputedStyle(element)[name], property);
/** A row of the drawing, at the selected step. */
const log = (name) => `.log[data-log="${name}"]:visible`;
const cells = async (name) => (await texts(`${log(name)} .slot`)).map((cell) => cell.replace(/\s+/g, ' ').trim());

/** The matches of a selector are wholly inside their pane, and on the screen. */
async function areInView(selector, pane) {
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
async function fitsLaptops(name, parts) {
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

async function modelFitsLaptops(name) {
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

test('the start page leads to a mutant’s counterexample at its last step', async () => {
    await page.goto(server.url);
    assert.ok(await count('#scenarios tbody tr') > 30);
    assert.ok(await count('#traces tbody tr') > 100);
    await picture('start');
    await page.fill('#filter', 'aborts without bumping');
    const shown = await count('#mutants tbody tr:visible');
    assert.ok(shown > 0 && shown < await count('#mutants tbody tr'));
    assert.equal(await count('#scenarios:visible'), 0);
    await picture('filter');
    await page.click('a.broken[href="/at/late/tv1/M08/S1"]:text-is("no lost commit (S1)")');
    await drawn();
    const [, at, last] = (await step()).match(/^Step (\d+) of (\d+)$/);
    assert.equal(at, last);
    assert.match(page.url(), /\/explore\/late\/tv1\/M08\/\?at=S1#\/steps\/0\//);
    assert.match(await text('.about'), /no lost commit/);
    await modelFitsLaptops('counterexample');
});

test('the tour leads from stop to stop to the last one', async () => {
    await page.goto(server.url);
    const stops = await count('.tour li');
    // The line of the trace that each stop discusses, with the line before it if that is the record that it replicates.
    const discussed = [/end_txn.*$/, /write_txn_markers.*abort.*$/, /end_txn.*P0.*$/, /end_txn.*P0.*$/, /PRODUCER_FENCED.*$/,
        / load$/, /find_no_leader.*$/, /next=73\/0.*\nlog commit_record$/, /next=73\/0.*\nlog commit_record$/, /next=85\/0.*\nlog commit_record$/];
    assert.equal(stops, discussed.length);
    await page.click('.tour li:first-child a');
    for (let stop = 1; ; stop += 1) {
        await drawn();
        assert.match(page.url(), new RegExp(`\\?tour=${stop}#/steps/0/`));
        assert.match(await text('.guide'), new RegExp(`^${stop}\\. `));
        const link = await page.locator('#download-trace').evaluate((anchor) => anchor.href);
        const trace = await (await fetch(link)).text();
        const at = Number((await step()).split(' ')[1]);
        assert.match(trace.split('\n\n')[1].split('\n').slice(at - 2, at).join('\n'), discussed[stop - 1]);
        assert.ok(await count('[data-step]:visible') > 0);
        await modelFitsLaptops(`tour-${stop}`);
        await page.keyboard.press('End');
        await page.waitForSelector('#last:disabled');
        await areInView('#chart [aria-current]', '#chart');
        await picture(`tour-${stop}-end`);
        if (stop === stops) {
            break;
        }
        await page.click('.guide a[rel=next]');
        await page.waitForURL(new RegExp(`\\?tour=${stop + 1}#`));
    }
    assert.equal(await count('.guide a[rel=next]'), 0);
});

test('a producer ID is seen to move from NextProducerId to PrevProducerId', async () => {
    await open('/tour/10');
    const entries = log('transactions');
    assert.match((await cells('transactions')).at(-1), /Prepare Commit 85\/0 42\/32767 73$/);
    await page.keyboard.press('End');
    await isAt('Step 13 of 13');
    assert.match((await cells('transactions')).at(-1), /Complete Commit 85\/0 73$/);
    // 73 moves to the bottom, and 85 to the middle. Each keeps its shape.
    assert.equal(await count(`${entries} .move`), 2);
    const [next, previous] = ['73/32766', '73'].map((id) => `${entries} [data-id]:text-is("${id}")`);
    assert.ok((await box(next)).y < (await box(previous)).y);
    assert.equal(await style(next, 'borderRadius'), await style(previous, 'borderRadius'));
    assert.notEqual(await style(next, 'borderRadius'), await style(`${entries} [data-id]:text-is("42")`, 'borderRadius'));
    await modelFitsLaptops('overflow');
    await page.click(`${entries} .cell.commit`);
    await isAt('Step 9 of 13');
});

test('a split transaction has a commit marker in one row and an abort marker in the other', async () => {
    await open('/at/uncommitted-load/tv2/none/S3');
    assert.deepEqual(await cells('p0'), ['0 T1 record 1/0 ✓ delivered', '1 T1 ✓ commit 1/1']);
    assert.deepEqual(await cells('p1'), ['0 T1 record 1/0 ✗ skipped', '1 T1 ✗ abort 1/1']);
    assert.match((await cells('transactions')).slice(-2).join(), /Prepare Commit ∅ lost,.*Prepare Abort$/);
    assert.notEqual(await style('.marker.commit:visible', 'backgroundColor'), await style('.marker.abort:visible', 'backgroundColor'));
    assert.match(await text('.transaction.wrong:visible'), /only part of the transaction/);
    await page.click('#back');
    await page.waitForSelector('#last:enabled');
    assert.deepEqual(await cells('p1'), ['0 T1 record 1/0 … open']);
    assert.equal(await count('.wrong:visible'), 0);
});

test('a hanging transaction lies between the last stable offset and the high watermark', async () => {
    await open('/trace/kafka/L1_leaderless_tv2.trace');
    const x = async (part) => (await box(`${log('p0')} ${part}`)).x;
    assert.ok(await x('.stable') < await x('.cell.hanging') && await x('.cell.hanging') < await x('.watermark'));
    assert.match(await text(log('p0')), /last stable offset 2[^]*high watermark 3\s+no marker\s+∞ consumers are blocked at offset 2/);
    const [first, second] = [0, 1].map((colour) => `${log('p0')} .record[data-colour="${colour}"]`);
    assert.notEqual(await style(first, 'borderColor'), await style(second, 'borderColor'));
});

test('a lost commit shows what the application was told, and the delayed request from its sending', async () => {
    await open('/at/retry/tv1/none/S1');
    assert.match(await text('.transaction.wrong:visible'), /T2[^]*✓ committed\s+≠\s+p0 offset 2\s+✗ skipped/);
    const [sending, arrival, arrow] = [await box('.step.fault'), await box('[data-sent] .message'), await box('.delay path')];
    assert.match(await text('[data-sent] .message'), /T1 EndTxn/);
    assert.ok(arrow.y > sending.y && arrow.y < sending.y + sending.height, 'it starts where the request is resent');
    assert.ok(Math.abs(arrow.y + arrow.height - arrival.y - arrival.height) < 10, 'it ends where the request arrives');
    assert.notEqual(await style('.step.fault', 'backgroundColor'), await style('.step.defect', 'backgroundColor'));
    assert.deepEqual(await texts('#chart .tag'), ['⚡ fault', '◆ defect']);
    const unselected = await style('.step.defect', 'backgroundColor');
    await page.click('.step.defect');
    await page.waitForSelector('.step.defect[aria-current]');
    assert.equal(await style('.step.defect', 'backgroundColor'), unselected);
});

test('the decisive steps and the whole drawing of each saved Kafka trace are in view', async () => {
    const names = await readdir(new URL('../traces/kafka', import.meta.url));
    assert.ok(names.length > 20);
    for (const name of names) {
        await open(`/trace/kafka/${name}`);
        await areInView('.step:is(.fault, .defect, .violation, [data-sent], [aria-current])', '#chart');
        await areInView('.drawing, #variables[open] summary', '#state');
    }
});

test('the followers of a partition are rows below their leader', async () => {
    await open('/trace/kafka/S2_replicas_compaction_tv2.trace?step=34');
    assert.match(await text('.follower:visible'), /^replica 1\s+outside the ISR\s+0\s+T1\s+record\s+1\/0$/);
    assert.match((await cells('p0'))[1], /abort 1\/1 ∅ gone$/);
});

test('a bug is found by its KAFKA number, and every badge has a target', async () => {
    await page.goto(server.url);
    await page.fill('#filter', 'kafka-17754');
    assert.ok(await count('#scenarios tbody tr:visible') > 0);
    assert.ok(await count('#mutants tbody tr:visible') > 0);
    assert.equal(await count('a[href^="/at/crowd"]'), 0);
});

test('the start page opens with the tour and the defects, which a ticket finds', async () => {
    await page.goto(server.url);
    assert.equal(await count('main tbody tr:visible'), 27);
    assert.match(await text('#defects tbody tr:first-child'), /^Lost commit/);
    await fitsLaptops('start', { '.tour': { maxHeight: 200 }, '#filter': {}, '#defects': { minHeight: 250 } });
    for (const section of ['scenarios', 'properties', 'mutants', 'traces']) {
        await page.click(`nav a[href="#${section}"]`);
        assert.ok(await page.locator(`#${section} table`).isVisible());
        await picture(section);
    }
    await fitsLaptops('lists', {});
    await page.fill('#filter', 'PrevProducerId');
    assert.match(await text('#defects'), /Retried rotation/);
    await page.fill('#filter', 'KAFKA-21349');
    assert.match(await text('#scenarios'), /uncommitted-load/);
    await page.click('#defects tr:visible a');
    await drawn();
    assert.match(await text('.about'), /^Unreplicated load/);
    await modelFitsLaptops('defect');
    await page.locator('.step.fault').first().click();
    await page.waitForSelector('#last:enabled');
    await modelFitsLaptops('defect-step');
});

test('the fullest header, the pairs of faults and an error page fit a laptop', async () => {
    await page.goto(server.url);
    // The scenarios for random walks have thousands of next steps, which a busy machine does not draw in time.
    const fullest = await page.locator('#scenarios .links div:has(a.broken)').evaluateAll(
        (runs) => runs.sort((a, b) => b.textContent.length - a.textContent.length)[0].querySelector('a').href);
    await open(fullest);
    await modelFitsLaptops('badges');
    await page.goto(new URL('/pairs', server.url).href);
    await fitsLaptops('pairs', { header: {}, main: { minHeight: 350 } });
    await page.goto(new URL('/defect/99', server.url).href);
    await fitsLaptops('error', { main: { minWidth: 500 } });
    wrong = wrong.filter((message) => !message.includes('404'));
});

test('stateright’s page keeps its diagram beside the path, also after clicks', async () => {
    anyPort = true;
    const parts = { '.main-flex-left': { minWidth: 300 }, '.status-note': { minWidth: 600 } };
    // The actors, and a trace of the model with reductions.
    for (const [scenario, property] of [['uncommitted-load', 'S3'], ['leaderless', 'L1']]) {
        await page.goto(new URL(`/stateright/${scenario}/tv2/none?at=${property}`, server.url).href);
        assert.match(await text('.status-note'), /counts only the states on the paths/);
        await fitsLaptops(`stateright-${property}`, { ...parts, '.sequence': { minWidth: 600, minHeight: 150 } });
        for (const number of [30, 3]) {
            await page.locator('.path-list a', { hasText: new RegExp(`^\\s*${number}\\. `) }).click();
            await page.waitForSelector(`.caption:has-text("step ${number}.")`);
            const row = await page.locator('.path-list .is-selected-state').boundingBox();
            assert.ok(row.y + row.height > 0 && row.y < page.viewportSize().height, 'the list keeps its position');
            await fitsLaptops(`stateright-${property}-${number}`,
                { '.main-flex-left': {}, '.hscroll': { minWidth: 600, minHeight: 400, scrolls: true }, '.font-small': {} });
        }
    }
});

test('the filter matches common terms, and reports an empty result', async () => {
    await page.goto(server.url);
    const shown = () => page.locator('main tbody tr:visible th').allInnerTexts();
    await page.fill('#filter', 'fenced');
    assert.ok((await shown()).includes('zombie'));
    assert.ok(await page.locator('.tour').isVisible());
    await page.fill('#filter', 'lost commit');
    assert.ok((await shown()).includes('no lost commit (S1)'));
    assert.ok(!await page.locator('#none').isVisible());
    await page.fill('#filter', 'no such words');
    assert.deepEqual(await shown(), []);
    assert.match(await text('#none'), /^No row matches all of these words/);
    assert.ok(await page.locator('.tour').isVisible());
});

test('a trace of the journal model opens', async () => {
    await open('/trace/journal/S1_j01_power_cut_tv2.trace');
    assert.match(await text('#chart'), /loses power/);
    assert.match(await text('.step[aria-current]'), /Violated: [^(]*\(S1\)/);
    assert.match(await text('.transaction.wrong:visible'), /✓ committed/);
});

test('a counterexample shows its cause above the chart and the state', async () => {
    await open('/at/leaderless/tv2/none/S1');
    assert.match(await text('#cause'), /Cause: A marker is dropped.*KAFKA-20734/);
    await modelFitsLaptops('cause');
    await page.click('.tag.fault');
    await page.waitForSelector('#chart [aria-current]:has-text("no leader")');
});

test('a downloaded page has the same drawing, and steps through the trace on its own', async () => {
    await open('/at/leaderless/tv2/none/S1');
    const seen = async () => [await step(), await text('.drawing'), await style('.record:visible', 'backgroundColor')];
    const atTheEnd = await seen();
    await page.click('.tag.fault');
    await page.waitForSelector('#last:enabled');
    await drawn();
    const atTheFault = await seen();
    const [download] = await Promise.all([page.waitForEvent('download'), page.click('#download-html')]);
    assert.equal(download.suggestedFilename(), 'S1_leaderless_tv2.html');
    const html = await readFile(await download.path(), 'utf8');
    await page.goto('about:blank');
    await page.context().setOffline(true);
    await page.setContent(html);
    assert.match(await text('#cause'), /KAFKA-20734/);
    assert.deepEqual(await seen(), atTheEnd);
    await page.click('.tag.fault');
    assert.deepEqual(await seen(), atTheFault);
    assert.notDeepEqual(atTheFault, atTheEnd);
    await modelFitsLaptops('download');
});

test('a small screen shows the whole width', async () => {
    await page.setViewportSize({ width: 390, height: 800 });
    await page.goto(server.url);
    const widths = () => page.evaluate(() => [document.documentElement.scrollWidth, window.innerWidth]);
    const [start, screen] = await widths();
    assert.ok(start <= screen, `${start} in ${screen}`);
    await picture('small-start');
    await open('/tour/3');
    const [model] = await widths();
    assert.ok(model <= screen, `${model} in ${screen}`);
    await picture('small-model');
    await page.click('#ask');
    await page.waitForSelector('#form');
    const [form] = await widths();
    assert.ok(form <= screen, `${form} in ${screen}`);
});

test('keyboard shortcuts go to either end, and are documented', async () => {
    await open('/explore/smoke/tv2/none/');
    await isAt('Step 0 of 0');
    // One step alone can follow.
    await page.click('#forth');
    await isAt('Step 1 of 1');
    await page.keyboard.press('ArrowRight');
    await isAt('Step 2 of 2');
    await page.keyboard.press('Home');
    await isAt('Step 0 of 2');
    await page.keyboard.press('End');
    await isAt('Step 2 of 2');
    assert.ok(!await page.locator('#keys').isVisible());
    await page.keyboard.press('?');
    assert.match(await text('#keys'), /Home End/);
    assert.match(await text('#keys'), /1\/0\s+producer ID 1 at epoch 0/);
    await page.keyboard.press('Escape');
    assert.ok(!await page.locator('#keys').isVisible());
});

test('Back and Next go through the key steps, or on request through all', async () => {
    await open('/at/late/tv1/M08/S1');
    const last = Number((await step()).split(' of ')[1]);
    const key = await page.locator('.step.key').evaluateAll((rows) => rows.map((row) => row.dataset.step));
    assert.ok(key.length > 5 && key.length < last * 0.7, `${key}`);
    assert.match(await text('.step[aria-current]'), /Violated: [^(]*\(S1\)/);
    // Where several steps can follow, the reader chooses one.
    assert.equal(await page.locator('#forth').isDisabled(), await count('#actions li') !== 1);
    await page.click('#back');
    await isAt(`Step ${key.at(-2)} of ${last}`);
    await page.keyboard.press('Home');
    await isAt(`Step 0 of ${last}`);
    assert.ok(await page.locator('#back').isDisabled());
    await picture('first-state');
    await page.keyboard.press('ArrowRight');
    await isAt(`Step ${key[1]} of ${last}`);
    assert.ok(key[1] > 1);

    await page.check('#all');
    await drawn();
    assert.equal(await count('.step:visible'), last + 1);
    await page.keyboard.press('ArrowLeft');
    await isAt(`Step ${key[1] - 1} of ${last}`);
    assert.deepEqual(await texts('.lanes span'), ['Producer P', 'Coordinator', 'Partition p0', 'Partition p1']);
});

test('an enabled action is taken, and the variables show what it changed', async () => {
    await open('/explore/smoke/tv2/none/#/steps/0');
    await page.click('#variables summary');
    assert.equal(await count('.actors .changed:visible'), 0);
    await page.click('#actions a');
    await isAt('Step 1 of 1');
    const changed = (await texts('.actors .changed:visible')).join();
    assert.match(changed, /phase\s+Initializing/);
    assert.match(changed, /→ coordinator: init producer id \(from P/);
    await page.goBack();
    await isAt('Step 0 of 0');
});

test('a saved trace opens from the start page', async () => {
    await page.goto(server.url);
    await page.fill('#filter', 'S9_m10_smoke_tv2');
    await page.click('#traces tbody tr:visible a.open');
    await drawn();
    const [, at, last] = (await step()).match(/^Step (\d+) of (\d+)$/);
    assert.equal(at, last);
    assert.match(await text('.about'), /S9_m10_smoke_tv2\.trace/);
    assert.match(await text('#cause'), /Violated: [^(]*\(S9\)/);
    assert.match((await texts('.memory:visible')).join(), /≠ the log has/);
});

test('a lasso shows where it repeats', async () => {
    await open('/trace/counterexample/L4_m08_timer_tv2_lasso.trace');
    const [, at, last] = (await step()).match(/^Step (\d+) of (\d+)$/);
    assert.equal(at, last);
    const again = (await text('.ending')).match(/Steps (\d+) to (\d+) repeat forever\.$/);
    assert.ok(again, await text('.ending'));
    const [first, end] = again.slice(1).map(Number);
    assert.equal(end, Number(last));
    const marked = await page.locator('.step').evaluateAll((all) => all.map((each) => each.classList.contains('repeats')));
    assert.deepEqual(marked, Array.from({ length: end + 1 }, (_, i) => i >= first));
    await areInView('.ending', '#chart');
    await modelFitsLaptops('lasso');

    // What comes again is what was there.
    const facts = () => page.locator('.actors dl > div:not([hidden])').allTextContents();
    const atTheEnd = await facts();
    assert.ok(atTheEnd.length > 10);
    await page.click('.ending');
    await isAt(`Step ${first - 1} of ${last}`);
    assert.deepEqual(await facts(), atTheEnd);

    // Another run than the trace's is no lasso.
    await page.keyboard.press('Home');
    await isAt(`Step 0 of ${last}`);
    await page.click('#actions summary');
    await page.click('#actions li:first-child a');
    await isAt('Step 1 of 1');
    assert.equal(await count('.ending, .repeats'), 0);
});

test('a stuttering lasso is labelled', async () => {
    await open('/trace/counterexample/L1_m02_smoke_tv2_lasso.trace');
    assert.equal(await text('.ending'), '∞ The run can stay in this state forever.');
    assert.equal(await count('.repeats'), 0);
});

test('a bookmark outlives the process', async () => {
    await open('/at/late/tv1/M08/S1');
    await page.check('#all');
    await page.click('.step[data-step="12"]');
    await page.waitForFunction(() => document.getElementById('where').textContent.startsWith('Step 12 '));
    await drawn();
    const bookmark = page.url();
    const seen = [await step(), await text('#chart [aria-current]'), await text('#state')];
    await stop();
    server = await start(server.address);
    await page.goto('about:blank');
    await page.goto(bookmark);
    await drawn();
    assert.deepEqual([await step(), await text('#chart [aria-current]'), await text('#state')], seen);
});

test('the URL of a nonexistent step shows an error', async () => {
    await page.goto(new URL('/explore/smoke/tv2/none/#/steps/0/7', server.url).href);
    await page.waitForSelector('#problem:visible');
    assert.match(await text('#problem'), /no such run/);
    wrong = wrong.filter((message) => !message.includes('404'));
});

test('it is readable in dark mode', async () => {
    await page.emulateMedia({ colorScheme: 'dark' });
    await open('/at/late/tv1/M08/S1');
    const isDark = async (selector, property) => (await style(selector, property)).match(/\d+/g).slice(0, 3).every((it) => it < 100);
    assert.ok(await isDark('main', 'backgroundColor'));
    assert.ok(!await isDark('.lanes span', 'color') && !await isDark('.record:visible', 'borderColor'));
    await picture('dark');
});

test('a rule is changed on the page, and the link to the search repeats it', async () => {
    await open('/explore/smoke/tv2/none/');
    await page.click('#ask');
    assert.match(await page.inputValue('[name=scenario]'), /^scenario: smoke\n/);
    await page.click('#search');
    await page.waitForSelector('#verdict .holds');
    await page.selectOption('#add-change', 'end_txn.bump_epoch_at_prepare=off');
    await page.click('#search');
    const violated = await text('#verdict .violated');
    await fitsLaptops('ask', { '#form': { minWidth: 350 }, '#verdict': { minWidth: 500 } });
    const link = await page.locator('#share').evaluate((anchor) => anchor.href);
    assert.equal(page.url(), link);

    await page.goto('about:blank');
    await page.goto(link);
    assert.equal(await text('#verdict .violated'), violated);
    await page.locator('#verdict a.open').first().click();
    await drawn();
    assert.match(await text('#cause'), /Violated: [^]*The rule change end_txn\.bump_epoch_at_prepare=off/);
});

test('a search shows progress, is cancelled, and the next one runs', async () => {
    await page.goto(server.url);
    await page.click('nav a[href="/ask"]');
    await page.fill('[name=scenario]', 'P: id 0, 3 transactions, send p0, send p1\n'
        + 'Q: id 1, 3 transactions, send p0, send p1\nfaults: resent-request 2, timer 2');
    await page.fill('[name=states]', '100000000');
    await page.click('#search');
    await page.waitForSelector('#progress:has-text("states, depth")');
    await page.click('#cancel');
    await page.waitForSelector('#progress:has-text("Cancelled")');
    assert.ok(await page.locator('#cancel').isDisabled());
    await page.fill('[name=states]', '10');
    await page.click('#search');
    assert.equal(await text('#verdict h2'), 'Inconclusive');
});

test('markup in the form is shown as text in the parser’s error', async () => {
    await page.goto(new URL('/ask', server.url).href);
    await page.fill('[name=scenario]', 'P: id 0, send p0\nfaults: <img> 1');
    await page.click('#search');
    assert.match(await text('#verdict .error'), /line 2[^]*<img>/);
    assert.equal(await count('img'), 0);
});

test('a model’s page leads to stateright’s own Explorer, and to its counterexample', async () => {
    anyPort = true;
    await open('/explore/late/tv2/M02/?at=S7');
    await page.click('#stateright');
    await page.waitForSelector('li:has-text("Always S14")');
    assert.equal(await page.title(), 'Stateright Explorer');

    await open('/explore/late/tv2/M02/?at=S7');
    await page.click('#stateright-at');
    await page.waitForSelector('.main-flex-right svg');
    const steps = new URL(page.url()).hash.split('/').slice(2);
    assert.ok(steps.length > 5);
    // The list begins with a placeholder.
    assert.equal(await count('.path-list li'), steps.length + 1);
    await page.waitForSelector('li:has-text("Counterexample found"):has-text("S7 accurate responses")');
    assert.match(await text('.main-flex-right h3'), /Violated: [^(]*\(S7\)/);
    await picture('stateright');
});
