"""Runs the core of Home Assistant with its MQTT integration, which the usual dialog sets up with its defaults.

Prints `state ENTITY VALUE` for each change, and calls the service of each input line `DOMAIN SERVICE ENTITY`.
"""

import asyncio
import logging
import sys
from unittest.mock import Mock

from homeassistant import auth, bootstrap, config_entries, core, loader
from homeassistant.setup import async_setup_component


@core.callback
def print_change(event):
    state = event.data["new_state"]
    print("state", event.data["entity_id"], state.state if state else "removed", flush=True)


async def start(folder, port):
    hass = core.HomeAssistant(folder)
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.auth = await auth.auth_manager_from_config(hass, [], [])
    # The web server would look for the machine's networks. MQTT needs it only for uploads of certificates.
    hass.http = Mock()
    for component in ("http", "file_upload"):
        hass.config.components.add(component)
    await async_setup_component(hass, "homeassistant", {})
    hass.bus.async_listen("state_changed", print_change)
    await hass.async_start()
    dialog = await hass.config_entries.flow.async_init("mqtt", context={"source": "user"})
    await hass.config_entries.flow.async_configure(dialog["flow_id"], {"next_step_id": "broker"})
    answers = {"broker": "127.0.0.1", "port": port, "other_settings": {"set_client_cert": False, "set_ca_cert": "off"}}
    result = await hass.config_entries.flow.async_configure(dialog["flow_id"], answers)
    assert result["type"] == "create_entry", result
    return hass


async def main(folder, port):
    hass = await start(folder, int(port))
    while line := await asyncio.to_thread(sys.stdin.readline):
        domain, service, entity = line.split()
        await hass.services.async_call(domain, service, {"entity_id": entity}, blocking=True)
    await hass.async_stop()


logging.basicConfig(level=logging.WARNING)
asyncio.run(main(*sys.argv[1:]))
