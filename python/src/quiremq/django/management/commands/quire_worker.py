import sys
from typing import Any, override

from django.core.management.base import BaseCommand, CommandParser

from ...._supervisor import add_arguments, supervise


class Command(BaseCommand):
    help = "Runs the queues that the modules `jobs` of all apps declare, until SIGTERM or Ctrl-C."

    @override
    def add_arguments(self, parser: CommandParser) -> None:
        add_arguments(parser)

    @override
    def handle(self, *_: object, **options: Any) -> None:
        sys.exit(supervise("quiremq.django._worker", options))
