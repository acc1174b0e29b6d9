// stateright’s own Explorer.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
    allowAnyPort, areInView, box, count, expectErrors, fitsLaptops, open, page, picture, server, step, text, texts,
} from './session.js';

test('a model’s page leads to stateright’s own Explorer, and to its counterexample', async () => {
    allowAnyPort();
    await open('/explore/late/tv2/M02/?at=S7');
    await page.click('#stateright');
    await page.waitForSelector('.pane');
    assert.equal(await page.title(), 'Stateright Explorer');

    await open('/explore/late/tv2/M02/?at=S7');
    await page.click('#stateright-at');
    await page.waitForSelector('.pane');
    const steps = new URL(page.url()).hash.split('/').slice(2);
    assert.ok(steps.length > 5);
    // The list begins with a placeholder.
    assert.equal(await count('.path-list li'), steps.length + 1);
    await page.waitForSelector('li:has-text("Counterexample found"):has-text("S7 accurate responses")');
    assert.match(await text('.main-flex-right h3'), /Violated: [^(]*\(S7\)/);
    await picture('stateright');
});

async function openStateright(address) {
    allowAnyPort();
    await page.goto(new URL(`/stateright/${address}`, server.url).href);
    await page.waitForSelector('.pane');
}

/** Waits until the list has scrolled to its selected row. */
const selectionIsInView = () => page.waitForFunction(() => {
    const [row, list] = ['.is-selected-state', '.path-list'].map((it) => document.querySelector(it).getBoundingClientRect());
    return row.top >= list.top - 1 && row.bottom <= Math.min(list.bottom, innerHeight) + 1;
});

const properties = (heading) => texts(`h3:text-is("${heading}") + ul li`);

test('the violation, the drawing and the selected step are in view', async () => {
    // The actors, a trace of the model with reductions, and a model without the protocol's actors.
    for (const address of ['uncommitted-load/tv2/none?at=S3', 'leaderless/tv2/none?at=L1', 'consumer-two-revocations/tv2/none']) {
        await openStateright(address);
        assert.match(await text('.explanation'), /^Violated: [^]*Cause: [^]*Harm: /);
        await areInView('.explanation, .drawing', '.hscroll');
        assert.ok(await count('.drawing .wrong:visible') > 0);
        await selectionIsInView();
        await fitsLaptops('stateright', { '.main-flex-left': { minWidth: 300 }, '.hscroll': { minWidth: 600, minHeight: 400 } });
        for (const number of [3, 12]) {
            await page.locator('.path-list a', { hasText: new RegExp(`^\\s*${number}\\. `) }).evaluate((link) => link.click());
            await page.waitForSelector(`.caption:has-text("step ${number}.")`);
            await selectionIsInView();
            assert.equal(await count('.explanation, .drawing .wrong'), 0);
            // The diagram ends with the selected step.
            const [end, pane] = [await box('.diagram svg'), await box('.diagram')];
            assert.ok(end.y + end.height <= pane.y + pane.height + 1 && end.y + end.height > pane.y);
        }
    }
});

test('a state off the listed paths is not said to satisfy what it violates', async () => {
    await openStateright('uncommitted-load/tv2/none?at=S3');
    await page.getByLabel('Current state?').check();
    // The step before the violation leads to it by the listed path, and after this detour by another.
    const [listed] = await page.locator('.path-list a').evaluateAll((links) => links.slice(-1).map((link) => link.hash.split('?')[0]));
    const steps = listed.split('/').slice(2);
    const successors = (path) => page.evaluate(async (url) => (await fetch(url)).json(), `/.states/${path.join('/')}`);
    let other = null;
    for (let cut = steps.length - 1; other === null; cut -= 1) {
        const before = steps.slice(0, cut);
        for (const detour of (await successors(before)).filter((it) => it.svg && String(it.actionIndex) !== steps[cut])) {
            const next = (await successors([...before, detour.actionIndex])).find((it) => it.svg?.includes('S3 atomicity'));
            other ??= next ? [...before, detour.actionIndex, next.actionIndex] : null;
        }
    }
    await page.evaluate((path) => { location.hash = `/steps/${path.join('/')}`; }, other);
    await page.waitForFunction((length) => document.querySelectorAll('.path-list li').length === length + 1
        && app.selectedStep().path === location.hash.slice('#/steps'.length), other.length);
    assert.match((await properties('Current state')).join('\n'), /Violated here:\s+S3 atomicity/);
    assert.doesNotMatch(await text('.main-flex-left'), /holds/);
    assert.match(await text('.explanation'), /Violated: atomicity[^]*Cause: A new coordinator acts/);
});

test('a scenario without a violation opens on a whole run, and holds only once it is searched', async () => {
    await openStateright('rotation/tv2/none');
    await page.goto(page.url().replace(/#.*/, ''));
    await page.waitForSelector('.pane');
    assert.match(await text('.drawing'), /committed/);
    assert.match((await properties('Global')).join(), /Not searched yet:\s+all safety properties$/);
    await page.click('button:text("Run to completion")');
    await page.waitForSelector('li:has-text("Safety holds"):has-text("all safety properties")');
});

test('the page says so when a further model has ended its server', async () => {
    await openStateright('smoke/tv2/none');
    assert.ok(!await page.locator('#ended').isVisible());
    for (const model of ['smoke/tv1', 'rotation/tv2', 'sequence-wrap/tv1', 'sequence-wrap/tv2']) {
        await fetch(new URL(`/stateright/${model}/none`, server.url), { redirect: 'manual' });
    }
    await page.waitForSelector('#ended:visible');
    assert.match(await text('#ended'), /server has ended/);
    await page.goto('about:blank');
    for (const part of ['ERR_CONNECTION', 'ERR_EMPTY_RESPONSE', 'Failed to fetch']) {
        expectErrors(part);
    }
});
