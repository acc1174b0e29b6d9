// The Explorer in a headless Chromium. FENCEPOST names the program, CHROMIUM the browser and, where
// pictures are wanted, SCREENSHOTS a folder for them.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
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
    await fullTrace();
}

async function drawn() {
    await page.waitForSelector('main:not(.waiting) .steps [aria-current]');
}

/** Leaves the cause of a counterexample for its steps. */
async function fullTrace() {
    await drawn();
    await page.click('#show-trace');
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
const isAt = (place) => page.waitForFunction(
    (wanted) => document.getElementById('where').textContent === wanted, place);

/** No word of the chart lies on another name, on the steps' numbers or past the edge, or is level with an arrow. */
async function wordsAreReadable() {
    const wrong = await page.evaluate(() => {
        const chart = document.querySelector('#chart svg');
        const box = (element) => element.getBBox();
        const right = (element) => box(element).x + box(element).width;
        const numbers = Math.max(...[...chart.querySelectorAll('.number')].map(right));
        const words = [...chart.querySelectorAll('.step text:not(.number)')];
        const covering = words.filter((word) => box(word).x < numbers || right(word) > chart.width.baseVal.value);
        const names = [...chart.querySelectorAll('.names text')];
        const touching = names.filter((name) => names.some((other) => other !== name
            && box(other).y === box(name).y && box(other).x >= box(name).x && box(other).x < right(name)));
        const arrows = [...chart.querySelectorAll('.arrow')].map(box);
        const crossed = words.filter((word) => arrows.some(
            (arrow) => arrow.y + arrow.height > box(word).y && arrow.y < box(word).y + box(word).height));
        return [...covering, ...touching, ...crossed].map((word) => word.textContent);
    });
    assert.deepEqual(wrong, []);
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
    const panes = await page.locator('#cause').isVisible()
        ? { '#cause': { minWidth: 700, minHeight: 100 } }
        : { '#chart': { minWidth: 700, minHeight: 200, scrolls: true }, '.change': { minHeight: 180 }, '.state': { minWidth: 480 } };
    await fitsLaptops(name, { header: { maxHeight: 150 }, '.steps': { minWidth: 250, minHeight: 500 }, ...panes });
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
        await fullTrace();
        await page.keyboard.press('End');
        await page.waitForSelector('#last:disabled');
        await wordsAreReadable();
        await picture(`tour-${stop}-end`);
        if (stop === stops) {
            break;
        }
        await page.click('.guide a[rel=next]');
        await page.waitForURL(new RegExp(`\\?tour=${stop + 1}#`));
    }
    assert.equal(await count('.guide a[rel=next]'), 0);
});

test('the overflow example is a table of tuples, each of which opens its state', async () => {
    await page.goto(new URL('/tour/10', server.url).href);
    await drawn();
    assert.equal(await text('#show-cause'), 'Producer IDs');
    const row = page.locator('#cause tr', { hasText: 'PrepareCommit' });
    assert.match(await row.innerText(), /PrepareCommit\s+42\/32767\s+73\s+85\/0$/);
    await modelFitsLaptops('overflow');
    assert.equal(await row.getAttribute('class'), 'current');
    await page.click('#cause tr:has-text("CompleteCommit")');
    await isAt('Step 13 of 13');
    await drawn();
    await page.click('#show-cause');
    await row.click();
    await isAt('Step 9 of 13');
    const log = await text('.actors section:has(h3:text-is("log"))');
    for (const fact of [/ ProducerId\/ProducerEpoch[^]*?42\/32767/, /NextProducerEpoch[^]*?85\/0/, /PrevProducerId\S+\s+73\//]) {
        assert.match(log, fact);
    }
    assert.match(await page.locator('#chart').textContent(), /PrepareCommit 42\/32767 \[p0\],\s+PrevProducerId\s+73,\s+NextProducerId\s+85\/0/);
    await picture('overflow-state');
});

test('the record that violates a property is marked', async () => {
    await open('/tour/3');
    await page.keyboard.press('End');
    const marked = page.locator('.actors .blamed');
    await marked.waitFor();
    assert.equal(await marked.count(), 1);
    assert.match(await marked.innerText(), /offset \d+\s+data .* of P1/);
    const colour = (selector) => page.locator(selector).first().evaluate((element) => getComputedStyle(element).color);
    assert.notEqual(await colour('.change li'), await colour('.change .violated'));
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
    assert.equal(await count('main tbody tr:visible'), 26);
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
    await page.locator('#cause [data-step] .dot').first().click();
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
    assert.match(await text('nav.steps ol'), /loses power/);
    assert.match(await text('.change'), /Violated: [^(]*\(S1\)/);
});

test('a counterexample opens on its cause, one click from the full trace', async () => {
    await page.goto(new URL('/at/leaderless/tv2/none/S1', server.url).href);
    await drawn();
    assert.ok(await page.locator('#cause').isVisible());
    assert.match(await text('#cause'), /Cause: A marker is dropped.*KAFKA-20734/);
    await modelFitsLaptops('cause');
    await page.click('#cause text.fault');
    await page.waitForSelector('nav.steps [aria-current]:has-text("no leader")');
    assert.ok(await page.locator('#chart').isVisible());
});

test('a downloaded page steps through the trace on its own', async () => {
    await open('/at/leaderless/tv2/none/S1');
    const [download] = await Promise.all([page.waitForEvent('download'), page.click('#download-html')]);
    assert.equal(download.suggestedFilename(), 'S1_leaderless_tv2.html');
    const html = await readFile(await download.path(), 'utf8');
    await page.goto('about:blank');
    await page.context().setOffline(true);
    await page.setContent(html);
    assert.match(await text('#cause'), /KAFKA-20734/);
    await page.click('#full summary');
    await page.click('#next');
    assert.match(await text('article:visible'), /^Step 2 of \d+\s+P -> coordinator: InitProducerId/);
    await page.click('#cause text.fault');
    assert.match(await text('article:visible'), /no leader/);
    await fitsLaptops('download', {});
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
    await wordsAreReadable();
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

test('a counterexample is walked back and forth', async () => {
    await open('/at/late/tv1/M08/S1');
    const last = Number((await step()).split(' of ')[1]);
    const steps = () => count('#chart [data-step]');
    assert.ok(last > 10);
    assert.equal(await count('nav.steps ol li'), last + 1);
    assert.equal(await steps(), last);
    assert.match(await text('.change'), /Violated: [^(]*\(S1\)/);
    assert.match(await text('.actors section.violated'), /S1\s+Once a commit is acknowledged/);
    // Where several steps can follow, the reader chooses one.
    assert.equal(await page.locator('#forth').isDisabled(), await count('nav.steps ul li') !== 1);

    await page.click('#back');
    await isAt(`Step ${last - 1} of ${last}`);
    assert.equal(await steps(), last - 1);
    assert.doesNotMatch(await text('.change'), /Violated: /);
    assert.equal(await count('.actors section.violated div:not(.gone)'), 0);
    await page.keyboard.press('ArrowLeft');
    await isAt(`Step ${last - 2} of ${last}`);
    await page.keyboard.press('ArrowRight');
    await page.click('#forth');
    await isAt(`Step ${last} of ${last}`);
    assert.equal(await steps(), last);

    await page.click('nav.steps ol li:first-child a');
    await isAt(`Step 0 of ${last}`);
    assert.equal(await steps(), 0);
    assert.ok(await page.locator('#back').isDisabled());
    await picture('first-state');
});

test('the chart has a lane for each actor, the markers and the last stable offset', async () => {
    await open('/at/late/tv1/M08/S1');
    const names = await page.locator('#chart .names text').allTextContents();
    for (const lane of ['Producer P', 'Coordinator', 'Partition p0', 'Partition p1']) {
        assert.ok(names.includes(lane), `${lane} in ${names}`);
    }
    assert.ok(names.some((name) => /^last stable \d+$/.test(name)));
    assert.ok(await count('#chart .arrow.marker') > 0);
    assert.match((await page.locator('#chart text.stable').allTextContents()).join(), /high watermark \d+/);
    assert.match((await page.locator('#chart text.broken').allTextContents()).join(), /Violated: [^(]*\(S1\)/);
    await page.locator('#chart [data-step="20"] .dot').click();
    await page.waitForFunction(() => document.getElementById('where').textContent.startsWith('Step 20 '));
    assert.equal(await count('#chart [data-step]'), 20);
    await picture('marker');
});

test('the state shows what the last step changed', async () => {
    await open('/explore/smoke/tv2/none/#/steps/0');
    assert.match(await text('.change'), /Initial state/);
    assert.equal(await count('.actors .changed'), 0);
    await page.click('nav.steps ul li a');
    await isAt('Step 1 of 1');
    assert.match(await text('.change'), /P phase: Unstarted -> Initializing/);
    const changed = page.locator('.actors .changed', { hasText: 'phase' });
    assert.match(await changed.innerText(), /Unstarted\s+Initializing/);
    assert.match((await page.locator('.actors .new').allInnerTexts()).join(),
        /→ coordinator: init producer id \(from P/);
    await page.goBack();
    await isAt('Step 0 of 0');
});

test('a saved trace opens from the start page', async () => {
    await page.goto(server.url);
    await page.fill('#filter', 'S9_m10_smoke_tv2');
    await page.click('#traces tbody tr:visible a.open');
    await fullTrace();
    const [, at, last] = (await step()).match(/^Step (\d+) of (\d+)$/);
    assert.equal(at, last);
    assert.match(await text('.about'), /S9_m10_smoke_tv2\.trace/);
    assert.match(await text('.change'), /Violated: [^(]*\(S9\)/);
});

test('a lasso shows where it repeats', async () => {
    await open('/trace/counterexample/L4_m08_timer_tv2_lasso.trace');
    const [, at, last] = (await step()).match(/^Step (\d+) of (\d+)$/);
    assert.equal(at, last);
    const again = (await text('.again')).match(/back to the state after step (\d+): steps (\d+) to (\d+) repeat forever$/);
    assert.ok(again, await text('.again'));
    const [from, first, end] = again.slice(1).map(Number);
    assert.deepEqual([first, end], [from + 1, Number(last)]);
    const marked = (selector) => page.locator(selector).evaluateAll(
        (all) => all.map((each) => each.classList.contains('repeats')));
    const expected = Array.from({ length: end + 1 }, (_, i) => i > from);
    assert.deepEqual(await marked('nav.steps ol li a'), expected);
    assert.deepEqual(await marked('#chart [data-step]'), expected.slice(1));
    await page.waitForFunction(() => {
        const line = document.querySelector('.again').getBoundingClientRect();
        return line.bottom <= window.innerHeight && line.top >= 0;
    });
    await modelFitsLaptops('lasso');

    // What comes again is what was there, whatever the last step changed.
    const facts = () => page.locator('.actors dl > div:not(.gone)').evaluateAll((all) => all.map(
        (fact) => `${fact.querySelector('dt').textContent} = ${fact.querySelector('dd span').textContent}`));
    const atTheEnd = await facts();
    assert.ok(atTheEnd.length > 10);
    await page.click('.again a');
    await isAt(`Step ${from} of ${last}`);
    assert.deepEqual(await facts(), atTheEnd);
    assert.ok(await page.locator('.again').isVisible());

    // Another run than the trace's is no lasso.
    await page.click('nav.steps ol li:first-child a');
    await isAt(`Step 0 of ${last}`);
    await page.click('nav.steps ul li:first-child a');
    await isAt('Step 1 of 1');
    assert.ok(!await page.locator('.again').isVisible());
    assert.equal(await count('nav.steps .repeats'), 0);
});

test('a stuttering lasso is labelled', async () => {
    await open('/trace/counterexample/L1_m02_smoke_tv2_lasso.trace');
    const [, , last] = (await step()).match(/^Step (\d+) of (\d+)$/);
    assert.equal(await text('.again'), `↻ Stutters forever after step ${last}`);
    assert.equal(await count('nav.steps .repeats'), 0);
});

test('a bookmark outlives the process', async () => {
    await open('/at/late/tv1/M08/S1');
    await page.locator('nav.steps ol li').nth(12).locator('a').click();
    await page.waitForFunction(() => document.getElementById('where').textContent.startsWith('Step 12 '));
    const bookmark = page.url();
    const seen = [await step(), await text('nav.steps [aria-current]'), await text('.state')];
    await stop();
    server = await start(server.address);
    await page.goto('about:blank');
    await page.goto(bookmark);
    await drawn();
    assert.deepEqual([await step(), await text('nav.steps [aria-current]'), await text('.state')], seen);
});

test('the URL of a nonexistent step shows an error', async () => {
    await page.goto(new URL('/explore/smoke/tv2/none/#/steps/0/7', server.url).href);
    await page.waitForSelector('#problem:visible');
    assert.match(await text('#problem'), /a step that does not exist in the model/);
});

test('it is readable in dark mode', async () => {
    await page.emulateMedia({ colorScheme: 'dark' });
    await open('/at/late/tv1/M08/S1');
    const ground = (selector, property) => page.locator(selector).first().evaluate(
        (element, name) => getComputedStyle(element)[name], property);
    assert.equal(await ground('#chart .ground', 'fill'), await ground('.chart', 'backgroundColor'));
    assert.notEqual(await ground('#chart .names text', 'fill'), await ground('.chart', 'backgroundColor'));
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
