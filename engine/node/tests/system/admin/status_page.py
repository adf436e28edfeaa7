"""Drives the status page in Chromium. Arguments: Chromium, the node's URL, symbol 1's name."""

import http.server
import sys
import threading

from playwright.sync_api import expect, sync_playwright

CHROMIUM, URL, SYMBOL = sys.argv[1:]
TIMEOUT_MS = 90_000


class OtherSite(http.server.BaseHTTPRequestHandler):
    """A page of another origin with a form that posts to the node."""

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        form = f'<form method=post action="{URL}/admin/stop_accepting_orders"><button>Go</button>'
        self.wfile.write(form.encode())


def check_market(page):
    shown = SYMBOL.replace("\x1b", "\\u001b")
    busiest = page.locator("#instruments tr").nth(1).locator("td")
    expect(busiest).to_have_text([shown, "continuous", "2 × 1", "4 × 3", "4", "2", "1"])
    page.locator("#instruments button").first.click()
    expect(page.locator("#book")).to_have_text(f"Book of {shown}")
    expect(page.locator("#depth td")).to_have_text(["1", "2", "4", "3"])
    firm = page.locator("#firms td")
    expect(firm).to_have_text(["Müller & Söhne", "50 %", "2 of 4", f"{shown} -2 of 100"])

    page.click("#instruments-on")
    expect(page.locator("#instruments")).to_contain_text("11 to 13 of 13")
    page.fill("#instruments-search", "s13")
    expect(page.locator("#instruments")).to_contain_text("1 to 1 of 1")
    page.click("#instruments button")
    expect(page.locator("#book")).to_have_text("Book of S13")
    page.fill("#instruments-search", "")
    assert page.request.post(f"{URL}/admin/symbols/S13/phase", data={"phase": "halt"}).ok
    expect(page.locator("#findings")).to_contain_text("Trading is halted in S13.")
    expect(page.locator("#instruments tr").nth(1)).to_contain_text("S13halt")


def check_page(page):
    errors, requests = [], []
    page.on("pageerror", lambda error: errors.append(error))
    page.on("request", lambda request: requests.append(request.url))
    page.goto(URL)
    expect(page.locator("#lead")).to_have_text("This single node is the primary.")

    check_market(page)
    assert page.request.post(f"{URL}/admin/kill_switch", data={"scope": "symbol", "target": 1}).ok
    expect(page.locator("#findings")).to_contain_text(SYMBOL)
    expect(page.locator("#findings")).to_contain_text("gavel venue kill-switch off")
    expect(page.locator("#verdict")).to_have_text("Needs attention")
    assert page.locator("img").count() == 0, "the symbol's name became markup"
    assert page.evaluate("() => document.documentElement.scrollWidth <= innerWidth")
    assert all(url.startswith(URL) for url in requests), requests

    page.context.set_offline(True)
    expect(page.locator("#verdict")).to_have_text("No answer")
    page.context.set_offline(False)
    expect(page.locator("#verdict")).to_have_text("Needs attention")
    assert not errors, errors


def check_other_origin(page):
    site = http.server.ThreadingHTTPServer(("127.0.0.2", 0), OtherSite)
    threading.Thread(target=site.serve_forever, daemon=True).start()
    page.goto(f"http://127.0.0.2:{site.server_port}")
    with page.expect_response("**/stop_accepting_orders") as answer:
        page.click("button")
    assert answer.value.status == 403
    assert not page.request.get(f"{URL}/admin/status").json()["venue"]["stopped"]


with sync_playwright() as playwright:
    # The browser may reach the test's loopback address and nothing else.
    offline = ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.2"]
    browser = playwright.chromium.launch(executable_path=CHROMIUM, args=offline)
    phone = browser.new_page(viewport={"width": 360, "height": 740})
    phone.set_default_timeout(TIMEOUT_MS)
    expect.set_options(timeout=TIMEOUT_MS)
    check_page(phone)
    check_other_origin(phone)
    browser.close()
