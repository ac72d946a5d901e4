#!/bin/sh
mkdir dist && cp main.mjs dist
