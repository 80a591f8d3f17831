"""A page of the console as a person uses it: found by what is written on it, never by its insides."""
import contextlib
import os
import re

from selenium import webdriver
from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver.chrome.options import Options
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By

from harness.gate import command
from harness.waiting import eventually

SECONDS = 25
LINK = re.compile(r'(https?://\S+/#/link/[0-9a-f]{64})')
EXPECTED = re.compile(r'the server responded with a status of (401|403|409|410)|net::ERR_|ERR_INCOMPLETE_CHUNKED')


def start_browser(folder):
    options = Options()
    # The whole browser spends most of its time on its own user interface, even when it is headless.
    options.binary_location = '/usr/lib/chromium/chromium-headless-shell'
    options.set_capability('browserName', 'chrome-headless-shell')
    for argument in ('--disable-gpu', '--disable-dev-shm-usage', '--disable-quic', '--no-first-run',
                     '--disable-background-networking', '--disable-component-update', '--disable-sync',
                     '--window-size=1280,900', '--hide-scrollbars', f'--user-data-dir={folder}'):
        options.add_argument(argument)
    if os.geteuid() == 0:
        options.add_argument('--no-sandbox')
    options.set_capability('goog:loggingPrefs', {'browser': 'ALL'})
    return webdriver.Chrome(service=Service('/usr/bin/chromedriver'), options=options)


class Page:
    def __init__(self, driver, gate, artefacts):
        self.driver, self.gate, self.artefacts = driver, gate, artefacts
        self.url = f'http://127.0.0.1:{gate.admin_port}'

    # -- where it is -----------------------------------------------------------------

    def forget(self):
        """As a browser that was never here: at the usual size, in the light."""
        self.look()
        self.driver.get(self.url + '/healthz')
        self.driver.delete_all_cookies()
        self.driver.execute_script('sessionStorage.clear()')
        self.driver.get_log('browser')

    def leave(self):
        self.driver.get('about:blank')

    def look(self, width=1280, height=900, scheme='light'):
        self.driver.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
            'width': width, 'height': height, 'deviceScaleFactor': 1, 'mobile': width < 600})
        self.driver.execute_cdp_cmd('Emulation.setEmulatedMedia', {
            'features': [{'name': 'prefers-color-scheme', 'value': scheme},
                         # Selenium reads no text from an element that has not started to fade in.
                         {'name': 'prefers-reduced-motion', 'value': 'reduce'}]})

    def open(self, where):
        self.driver.get(f'{self.url}/#/{where}')

    def new_link(self) -> str:
        return LINK.search(command('console', '--data', self.gate.data).stdout)[1]

    def use_link(self):
        """Follow a link of `counterfoil console`, and return it."""
        link = self.new_link()
        self.driver.get(link)
        self.wait_text('Sign out')
        return link

    def sign_in(self, key):
        self.driver.get(self.url + '/')
        self.wait_for('#sign-in-key').send_keys(key)
        self.press('Sign in')

    def pause_updates(self):
        """Leaves the page's next poll unanswered. A decision still makes it load."""
        self.driver.execute_script('''
            const send = window.fetch;
            window.fetch = (url, options) => (url === '/api/changes' ? new Promise(() => { window.isPaused = true; }) :
                send(url, options));''')
        self.wait(lambda: self.driver.execute_script('return window.isPaused'), 'a poll')

    # -- what is on it ---------------------------------------------------------------

    @property
    def text(self):
        return self.driver.find_element(By.TAG_NAME, 'body').text

    def wait(self, look, what):
        def found():
            with contextlib.suppress(StaleElementReferenceException):
                return look()
        return eventually(found, SECONDS, lambda: f'{what}; the page: {self.text[:2000]}')

    def wait_text(self, text):
        self.wait(lambda: text in self.text, f'the text {text!r}')

    def wait_no_text(self, text):
        self.wait(lambda: text not in self.text, f'a page without {text!r}')

    def all(self, selector):
        return self.driver.find_elements(By.CSS_SELECTOR, selector)

    def wait_for(self, selector):
        return self.wait(lambda: next((e for e in self.all(selector) if e.is_displayed()), None), selector)

    def text_of(self, selector):
        """Finds the element again if a live refresh has replaced it."""
        return self.wait(lambda: self.wait_for(selector).text, f'text in {selector}')

    def button(self, name, within=None):
        where = f'[data-operation="{within}"] ' if within else ''
        return self.wait(lambda: next((e for e in self.all(where + 'button') if e.text == name and e.is_displayed()), None),
                         f'the button {name!r}')

    def press(self, name, within=None):
        self.click(lambda: self.button(name, within), f'the button {name!r}')

    def click(self, find, what):
        """Finds the element again if a live refresh has replaced it before the click."""
        self.wait(lambda: (element := find()) and (element.click() or True), what)

    def buttons(self):
        return self.wait(lambda: [[e.text for e in self.all('main button') if e.is_displayed()]], 'the buttons')[0]

    def write(self, selector, text):
        self.wait(lambda: self.wait_for(selector).send_keys(text) or True, selector)

    def value(self, selector):
        return self.wait_for(selector).get_property('value')

    def unfold(self, title):
        self.click(lambda: next((e for e in self.all('summary') if e.text == title), None), title)

    def type(self, keys):
        """Sends keys to whatever has the focus."""
        webdriver.ActionChains(self.driver).send_keys(keys).perform()

    @property
    def focused_text(self):
        return self.driver.execute_script('return document.activeElement.innerText')

    def shot(self, name):
        self.driver.execute_script('document.getAnimations().forEach((animation) => animation.finish())')
        self.driver.save_screenshot(str(self.artefacts / f'{name}.png'))

    def is_wider_than_screen(self):
        return self.driver.execute_script(
            'return document.documentElement.scrollWidth > document.documentElement.clientWidth')

    # -- what must never be ----------------------------------------------------------

    def check_console(self):
        """No script failed, and the policy let nothing be tried that it forbids."""
        bad = [line['message'] for line in self.driver.get_log('browser')
               if line['level'] in ('SEVERE', 'WARNING') and not EXPECTED.search(line['message'])]
        assert not bad, bad
