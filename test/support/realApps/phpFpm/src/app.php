<?php usleep(100000); echo "v1 ", $_SERVER["REMOTE_ADDR"], "\n";
