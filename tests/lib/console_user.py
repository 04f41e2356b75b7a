"""A person who uses the console in Chromium. judge looks at a page at three widths, light and dark; PICTURES=folder keeps what it saw."""
import json
import os

import install
from broker import equal

AXE = install.axe()
MARKUP = '<img src=x onerror="alert(1)">/?#%'
# A toast fades after a few seconds, which may be before the test has looked.
KEEP_TOAST = """addEventListener('DOMContentLoaded', () => new MutationObserver(([change]) => (window.faded = change.target.textContent || window.faded))
    .observe(document.getElementById('toast'), {childList: true}))"""
FRONT = "([...document.querySelectorAll('dialog[open]')].at(-1) ?? document.body)"
page = None


def drive(browser):
    """Opens the tab that the other functions act on."""
    global page
    page = browser.page()
    page.call("Page.addScriptToEvaluateOnNewDocument", source=KEEP_TOAST)
    return page


def settle():
    page.until(f"!{FRONT}.querySelector('[aria-busy]')")


def go(path):
    page.eval(f"new Promise(done => {{ addEventListener('hashchange', () => done(1), {{once: true}}); history.replaceState(null, '', '#'); location.hash = '#/local/{path}'; }})")
    settle()


def sees(text):
    try:
        page.until(f"({FRONT}.innerText + document.getElementById('toast').innerText + (window.faded ?? '')).includes({json.dumps(text)})")
    except AssertionError:
        raise AssertionError(f"{text!r} is not in {page.eval(FRONT + '.innerText')[:1500]!r}; the browser says {page.complaints()[-3:]}") from None


def control(name):
    """By the name that a screen reader gives it."""
    return (f"[...{FRONT}.querySelectorAll('button, a, input, select, textarea, summary')].findLast(e => e.checkVisibility() && !e.disabled && "
            f"(e.ariaLabel ?? (e.labels?.[0]?.querySelector('span') ?? e.labels?.[0] ?? e).textContent) === {json.dumps(name)})")


def press(name):
    """With the keyboard."""
    kind = page.until(f"(e => e && (e.focus(), e.type || 'link'))({control(name)})")
    page.key(" ", 32, " ") if kind == "checkbox" else page.enter()


def enter(name, text):
    page.until(f"(e => e && (e.focus(), e.select(), true))({control(name)})")
    page.type(text)


def choose(name, value):
    page.until(f"(e => e && (e.value = {json.dumps(value)}, ['input', 'change'].map(x => e.dispatchEvent(new Event(x, {{bubbles: true}})))))({control(name)})")


def rows(n):
    page.until(f"[...document.querySelectorAll('main tbody tr')].filter(e => !e.closest('details')).length === {n}")


def judge(name):
    settle()
    page.eval("document.getElementById('toast').replaceChildren()")
    page.eval("faded = ''")
    if not page.eval("'axe' in window"):
        page.eval(AXE + "; true")
    for width, scheme in [(w, s) for w in (360, 768, 1280) for s in ("dark", "light")]:
        page.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=False)
        page.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        page.eval("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")
        if "PICTURES" in os.environ:
            page.picture(f"{os.environ['PICTURES']}/{name}-{width}-{scheme}.png")
        assert page.eval(f"[document.documentElement, {FRONT}].every(e => e.scrollWidth <= e.clientWidth)"), f"{name} is too wide at {width}"
        # Colours depend only on the scheme, and everything else only on the width.
        if (width, scheme) in ((360, "dark"), (768, "light"), (1280, "light"), (1280, "dark")):
            options = {"runOnly": ["color-contrast", "link-in-text-block"]} if (width, scheme) == (1280, "dark") else {"rules": {"color-contrast": {"enabled": width != 768}}}
            equal(page.eval(f"axe.run({json.dumps(dict(options, resultTypes=['violations'], preload=False))}).then(r => r.violations.map(v => [v.id, v.nodes[0].html]))"),
                  [], f"{name} at {width}, {scheme}")


def confirm(name, verb, command, result):
    sees(command)
    judge(name)
    press(verb)
    sees(result)


def sign_in(name):
    enter("Name", name)
    enter("Password", "secret")
    page.enter()
    page.until("!document.querySelector('.sign-in')")
