// The Explorer’s start page, and the page of a model.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import {
    areInView, box, count, drawn, expectErrors, fitsLaptops, isAt, modelFitsLaptops, open, page, picture, restart,
    server, step, style, text, texts,
} from './session.js';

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
    expectErrors('404');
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
    assert.ok(await count('#keys .cell:visible') > 2, 'it has the drawing’s symbols');
    await picture('help');
    await page.keyboard.press('Escape');
    assert.ok(!await page.locator('#keys').isVisible());
});

test('Back and Next go through the key steps, or on request through all', async () => {
    await open('/at/late/tv1/M08/S1');
    const last = Number((await step()).split(' of ')[1]);
    const key = await page.locator('.step.key').evaluateAll((rows) => rows.map((row) => row.dataset.step));
    assert.ok(key.length > 5 && key.length < last * 0.7, `${key}`);
    assert.match(await text('.step[aria-current]'), /Violated: [^(]*\(S1\)/);
    assert.ok(await page.locator('#forth').isDisabled());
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

    // The trace's own next action keeps the trace, and another run is no lasso.
    await page.keyboard.press('Home');
    await isAt(`Step 0 of ${last}`);
    await page.click('#actions summary');
    await page.click('#actions li:first-child a');
    await isAt(`Step 1 of ${last}`);
    await page.goto(page.url().replace(/#.*/, '#/steps/0/0'));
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
    await restart();
    await page.goto('about:blank');
    await page.goto(bookmark);
    await drawn();
    assert.deepEqual([await step(), await text('#chart [aria-current]'), await text('#state')], seen);
});

test('the URL of a nonexistent step shows an error', async () => {
    await page.goto(new URL('/explore/smoke/tv2/none/#/steps/0/7', server.url).href);
    await page.waitForSelector('#problem:visible');
    assert.match(await text('#problem'), /no such run/);
    expectErrors('404');
});

test('it is readable in dark mode', async () => {
    await page.emulateMedia({ colorScheme: 'dark' });
    await open('/at/late/tv1/M08/S1');
    const isDark = async (selector, property) => (await style(selector, property)).match(/\d+/g).slice(0, 3).every((it) => it < 100);
    assert.ok(await isDark('main', 'backgroundColor'));
    assert.ok(!await isDark('.lanes span', 'color') && !await isDark('.record:visible', 'borderColor'));
    await picture('dark');
});

test('Next stops at the end of a trace, and “All steps” survives a reload', async () => {
    await open('/trace/tour/1_commit.trace');
    await page.goto(page.url().replace(/#.*/, '#/steps/0/0'));
    await page.reload();
    await isAt('Step 1 of 1');
    assert.equal(await count('#actions li'), 1);
    assert.ok(await page.locator('#forth').isDisabled());
    await page.check('#all');
    await page.keyboard.press('Home');
    await isAt('Step 0 of 1');
    await page.reload();
    await isAt('Step 0 of 1');
    assert.ok(await page.isChecked('#all'));
});

test('a stop in the middle of a counterexample says that the harm comes later', async () => {
    await open('/tour/7');
    assert.match(await text('#cause'), /^Later, by step \d+:\s*Violated/);
    await page.keyboard.press('End');
    await page.waitForSelector('#last:disabled');
    assert.match(await text('#cause'), /^Violated/);
});

test('the filter finds a defect by its argument and by the address of its ticket', async () => {
    await page.goto(server.url);
    for (const words of ['dropped-marker', 'https://issues.apache.org/jira/browse/KAFKA-20734?page=all']) {
        await page.fill('#filter', words);
        assert.deepEqual(await texts('#defects tbody tr:visible th'), ['Dropped marker']);
    }
});

test('the page of a divergence marks one step, and has both responses in view', async () => {
    const folder = await mkdtemp(path.join(tmpdir(), 'divergence-'));
    const scenario = 'like: rotation;resend: end_txn;rule: overflow.retry_by_prev_producer_id=off';
    spawnSync(process.env.FENCEPOST, ['conform', scenario, '--rules', 'tv2', '--traces', folder]);
    await page.setContent(await readFile(path.join(folder, 'rotation_tv2.html'), 'utf8'));
    await rm(folder, { recursive: true });
    assert.equal(await text('h1'), 'rotation tv2 overflow.retry_by_prev_producer_id=off');
    assert.deepEqual(await texts('.step.defect .number'), ['26']);
    assert.deepEqual(await texts('.differences tbody :is(th, td)'), ['coordinator -> P', 'INVALID_PRODUCER_ID_MAPPING', 'OK, use 73/0']);
    await areInView('.differences, .step.defect', 'main');
});

test('the chart gives a commit no label of a transaction that requested none', async () => {
    await open('/defect/6');
    await page.check('#all');
    await drawn();
    const commits = (await texts('#chart p')).filter((row) => /logs PrepareCommit|commit marker|WriteTxnMarkers commit/.test(row));
    assert.ok(commits.length > 0 && commits.every((row) => !row.includes('T1')), `${commits}`);
});
