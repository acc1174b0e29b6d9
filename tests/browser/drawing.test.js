// The drawing of a state, on saved pages in a headless Chromium. FENCEPOST names the program, and CHROMIUM the browser.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { launch } from './processes.js';

let browser;
let directory;
let page;
let errors;

const fencepost = (...args) => execFileSync(process.env.FENCEPOST, args, { encoding: 'utf8', maxBuffer: 1 << 26 });

async function show(html) {
    // A page's script declares a global, which the next page's would declare again.
    await page.goto('about:blank');
    await page.setContent(html);
}

const openTrace = (name) => show(fencepost('export', name, '--format', 'html'));

/** Runs a search, and opens the page that it saves under this name. */
async function openResult(name, ...args) {
    fencepost(...args, '--threads', '1', '--traces', directory);
    await show(await readFile(path.join(directory, `${name}.html`), 'utf8'));
}

const select = (step) => page.evaluate(`Viewer.select(${step})`);
const visible = (selector) => page.locator(selector).filter({ visible: true });
const texts = async (selector) => (await visible(selector).allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim());
// Playwright takes a bound, which has no width, for invisible.
const box = (selector) => page.locator(`.drawing > :not([hidden]) ${selector}`).first().boundingBox();
const style = (selector, property) => visible(selector).first().evaluate((element, name) => getComputedStyle(element)[name], property);
const log = (name) => `.log[data-log="${name}"]`;
const cells = (name) => texts(`${log(name)} .slot`);

before(async () => {
    browser = await launch();
    directory = await mkdtemp(path.join(tmpdir(), 'fencepost-drawing-'));
});

after(async () => {
    await browser.close();
    await rm(directory, { recursive: true });
});

beforeEach(async () => {
    errors = [];
    page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(60_000);
    page.on('pageerror', (error) => errors.push(error.message));
});

afterEach(async () => {
    await page.close();
    assert.deepEqual(errors, []);
});

test('a split transaction is marked at its violation, and not before', async () => {
    await openResult('S3_uncommitted_load_tv2', 'check', 'uncommitted-load', '--rules', 'tv2');
    assert.deepEqual(await cells('p0'), ['0 T1 record 1/0 seq 0 ✓ delivered', '1 T1 ✓ commit 1/1']);
    assert.deepEqual(await cells('p1'), ['0 T1 record 1/0 seq 0 ✗ skipped', '1 T1 ✗ abort 1/1']);
    assert.notEqual(await style('.marker.commit', 'backgroundColor'), await style('.marker.abort', 'backgroundColor'));
    assert.match((await texts('.transaction.wrong')).join(), /only this part of the transaction is committed \(S3\)/);
    await page.click('#back');
    assert.deepEqual(await cells('p1'), ['0 T1 record 1/0 seq 0 … open']);
    assert.deepEqual(await texts('.drawing .wrong'), []);
});

test('a lost commit shows what the application was told beside what consumers get', async () => {
    await openTrace('S1_leaderless_tv2.trace');
    assert.match((await texts('.transaction.wrong:not(.aside)')).join(), /✓ committed ≠ .* \(S1\)/);
});

test('a hanging transaction lies between the last stable offset and the high watermark', async () => {
    await openTrace('L1_leaderless_tv2.trace');
    const x = async (part) => (await box(`${log('p0')} ${part}`)).x;
    assert.ok(await x('.stable') < await x('.cell.wrong') && await x('.cell.wrong') < await x('.watermark'));
    assert.deepEqual(await texts(`${log('p0')} .flag`), ['∞ consumers are blocked at offset 2 forever (L1)']);
    const [first, second] = [0, 1].map((colour) => `${log('p0')} .record[data-colour="${colour}"]`);
    assert.notEqual(await style(first, 'borderColor'), await style(second, 'borderColor'));
});

test('a write that Raft has not replicated lies beyond the high watermark', async () => {
    await openResult('S1_r01_cluster_elections_tv2', 'mutants', 'R01');
    assert.deepEqual(await texts('.drawing .cell'), []);
    await page.locator('.step', { hasText: 'offset 0: record' }).first().click();
    assert.deepEqual(await cells('p0'), ['0 T1 record 1/0 seq 0 … not replicated']);
    assert.ok((await box(`${log('p0')} .watermark`)).x < (await box(`${log('p0')} .cell`)).x);
    assert.equal(await style(`${log('p0')} .cell`, 'borderStyle'), 'dotted');
});

test('a producer ID is seen to move from NextProducerId, and a cell leads to the step that wrote it', async () => {
    await openTrace('10_two_phase_overflow.trace');
    await select(12);
    const entries = log('transactions');
    assert.deepEqual(await cells('transactions'), [
        'T1 PrepareCommit 42/32767 [p0] 85/0 42/32767 73',
        'CompleteCommit 85/0 85/0 73 … not replicated',
    ]);
    assert.equal(await visible(`${entries} .move`).count(), 1);
    const [from, to] = await visible(`${entries} [data-id]:text-is("85/0")`).all();
    assert.ok((await from.boundingBox()).y < (await to.boundingBox()).y);
    assert.equal(await from.getAttribute('data-id'), await to.getAttribute('data-id'));
    assert.notEqual(await style(`${entries} [data-id]:text-is("85/0")`, 'borderRadius'), await style(`${entries} [data-id]:text-is("73")`, 'borderRadius'));
    await visible(`${log('p0')} .marker`).click();
    assert.match(await page.innerText('.step[aria-current]'), /offset 1: commit marker/);
});

test('the followers of a partition are rows below their leader', async () => {
    await openTrace('S2_replicas_compaction_tv2.trace');
    await select(34);
    assert.deepEqual(await texts('.follower'), ['replica 1 outside the ISR 0 T1 record 1/0 seq 0']);
    assert.equal((await cells('p0'))[1], '1 no record');
    assert.ok((await box(log('p0'))).y < (await box('.follower')).y);
});

test('a consumer group shows its members and the input that is processed twice', async () => {
    await openTrace('S6_consumer_two_revocations_tv2.trace');
    assert.equal((await texts('.instance')).length, 3);
    assert.deepEqual(await texts('.cell.wrong'), ['0 input']);
    assert.deepEqual(await texts('.drawing .flag'), ['R has committed a second output for record 0 (S6)']);
});

test('a connection shows the requests in flight on it', async () => {
    await openResult('S1_n01_connections_retry_tv1', 'mutants', 'N01');
    assert.match((await texts('.transaction.wrong')).join(), /✓ committed ≠ ∅ batch 0 is not committed/);
    await page.click('.step.fault');
    assert.match((await texts('.log')).join(), /P has left it T1 EndTxn\(abort\) epoch 0 … in flight/);
});

test('a variable\'s name is apart from its value', async () => {
    await openTrace('S6_group_deleted_topic_by_name_tv2.trace');
    await page.click('#variables summary');
    const gaps = await visible('.actors dl > div').evaluateAll((rows) => rows.map(
        (row) => row.lastChild.getBoundingClientRect().left - row.firstChild.getBoundingClientRect().right));
    assert.ok(gaps.length > 4 && gaps.every((gap) => gap >= 12), `${gaps}`);
});

test('the legend is closed at first, and its symbols look like those of the drawing', async () => {
    await openTrace('L1_leaderless_tv2.trace');
    assert.deepEqual(await texts('.legend'), []);
    await page.click('#legend summary');
    for (const [symbol, property] of [['.marker.abort', 'backgroundColor'], ['.flag:not(.aside)', 'color'], ['.unstable', 'backgroundImage']]) {
        assert.equal(await style(`.legend ${symbol}`, property), await style(`.drawing ${symbol}`, property), symbol);
    }
});

test('the drawing of each saved Kafka trace fits its pane, and has no text below 11 pixels', async () => {
    const names = await readdir(new URL('../traces/kafka', import.meta.url));
    assert.ok(names.length > 20);
    for (const name of names) {
        await openTrace(name);
        const problems = await visible('.drawing *').evaluateAll((parts) => {
            const pane = document.getElementById('state').getBoundingClientRect();
            return parts.filter((part) => {
                const own = part.getBoundingClientRect();
                const isClipped = part.matches('.cell') && part.scrollWidth > part.offsetWidth;
                const isSmall = parseFloat(getComputedStyle(part).fontSize) < 11;
                return isClipped || isSmall || own.left < pane.left || own.right > pane.right || own.bottom > pane.bottom;
            }).map((part) => part.textContent);
        });
        assert.deepEqual(problems, [], name);
    }
});
