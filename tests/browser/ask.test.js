// “Ask the model”, and the pages that its results lead to.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { count, drawn, fitsLaptops, open, page, server, text } from './session.js';

test('a rule is changed on the page, and the link to the search repeats it', async () => {
    await open('/explore/smoke/tv2/none/');
    await page.click('#ask');
    assert.match(await page.inputValue('[name=scenario]'), /^scenario: smoke\n/);
    await page.click('#search');
    await page.waitForSelector('#verdict .holds');
    await page.selectOption('#change', 'end_txn.bump_epoch_at_prepare=off');
    await page.click('#add-change');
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
    assert.equal(await text('#verdict h2'), 'Inconclusive under TV2');
});

test('markup in the form is shown as text in the parser’s error', async () => {
    await page.goto(new URL('/ask', server.url).href);
    await page.fill('[name=scenario]', 'P: id 0, send p0\nfaults: <img> 1');
    await page.click('#search');
    assert.match(await text('#verdict .error'), /line 2[^]*<img>/);
    assert.equal(await count('img'), 0);
});

/** Opens the form with these fields, and waits for its result. */
async function ask(fields) {
    await page.goto(new URL(`/ask?${new URLSearchParams(fields)}&search`, server.url).href);
    await page.waitForSelector('#verdict h2');
}

const fields = () => page.locator('#form').evaluate((form) => Object.fromEntries(new FormData(form)));

test('a rule set that is chosen after “Edit and search” is the one that is searched', async () => {
    await ask({ scenario: 'P: send p0;faults: leaderless-partition 1', rules: 'fencepost' });
    assert.match(await text('#verdict .holds'), /under fencepost-tv1, fencepost$/);
    await page.locator('#verdict a.initial').last().click();
    await drawn();
    assert.equal(await text('h1'), 'Your scenario fencepost');
    // A bookmark of the model alone does not know the search.
    await open(page.url().replace(/\?.*/, ''));
    await page.click('#ask');
    await page.selectOption('[name=rules]', 'tv2');
    await page.click('#search');
    assert.match(await text('#verdict .violated'), /\(S1\).*\(L1\)/);
});

test('a counterexample’s page has the result’s cause, and leads back to the same search', async () => {
    for (const [scenario, rules, changes, property, cause] of [
        ['leaderless', 'tv2', 'markers.completion_clears_partitions=off', 'S1', /^A marker is dropped/],
        ['hanging', 'tv1', 'produce.abort_clears_all=off', 'L1', /^The rule change produce\.abort_clears_all=off/],
        ['like: leaderless;faults: operator-marker 1', 'tv2', '', 'S1', /^Expected in this scenario/],
    ]) {
        await ask({ scenario, rules, changes, states: '123456' });
        const [searched, finding] = [await fields(), page.locator(`.finding:has(a.open[href*="?at=${property}&"])`)];
        const shown = await finding.locator('.cause').innerText();
        assert.match(shown, cause);
        await finding.locator('a.open').click();
        await drawn();
        assert.equal(await text('#cause .cause'), shown);
        await page.click('#ask');
        await page.waitForSelector('#form');
        assert.deepEqual(await fields(), searched);
    }
});

test('the page of a found trace explains the property that was sought', async () => {
    await ask({ scenario: 'retry', rules: 'tv1', condition: 'atomicity is violated' });
    await page.click('#verdict a.open');
    await drawn();
    assert.equal(await text('#cause h3'), 'Violated: atomicity (S3) under TV1');
    await page.click('#ask');
    assert.equal(await page.inputValue('[name=condition]'), 'atomicity is violated');
});

test('keys that move through the rules add none, and an edit marks the result as old', async () => {
    await ask({ scenario: 'smoke' });
    await page.focus('#change');
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('ArrowDown');
    assert.equal(await page.inputValue('[name=changes]'), '');
    assert.ok(!await page.locator('#stale').isVisible());
    await page.click('#add-change');
    assert.match(await page.inputValue('[name=changes]'), /^\S+=\S+$/);
    assert.ok(await page.locator('#stale').isVisible());
    await page.click('#search');
    await page.waitForSelector('#verdict h2');
    assert.ok(!await page.locator('#stale').isVisible());
});
