from typing import override

from django.apps import AppConfig
from django.utils.module_loading import autodiscover_modules


class QuireConfig(AppConfig):
    name = "quiremq.django"
    label = "quiremq"

    @override
    def ready(self) -> None:
        autodiscover_modules("jobs")
